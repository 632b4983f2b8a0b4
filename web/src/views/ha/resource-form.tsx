import { request, useObstacle } from '../../api';
import { word } from '../../i18n/words';
import {
  ActionButtons,
  choices,
  commentField,
  type Field,
  formAction,
  type FormSpec,
  m,
  named,
} from '../../parts/manage';
import { StateText } from '../../parts/state';
import { type Guest, labelOf } from '../guests/queries';
import { fencingForm } from './forms';
import { useGroups, useOutlook } from './queries';
import { hazards, requests, t } from './texts';

export function useResourceFields(): Field[] {
  const groups = named(useGroups().data?.map(({ group }) => group));
  return [
    {
      name: 'state',
      label: t('requested'),
      options: choices(['started', 'stopped', 'disabled', 'ignored'], requests),
      help: t('requestedHelp'),
    },
    {
      name: 'group',
      label: t('group'),
      options: [{ value: '', label: word('none') }, ...groups],
      isAdvanced: groups.length === 0,
    },
    { name: 'max_restart', label: t('maxRestart'), kind: 'number', isAdvanced: true },
    { name: 'max_relocate', label: t('maxRelocate'), kind: 'number', isAdvanced: true },
    { name: 'failback', label: t('failback'), kind: 'flag', initial: '1', isAdvanced: true },
    commentField(),
  ];
}

export const volumesField = (): Field => ({ name: 'volumes', label: t('volumes'), help: m('withCommas') });

/** HA refuses a resource while fencing is manual, so the form offers to change that first. */
function Intro() {
  const needsFencing = useOutlook().data?.problems.some(({ code }) => code === 'HA_FENCING_MANUAL');
  const turnOn = formAction(useObstacle()({ privilege: 'Sys.Modify' }), fencingForm('ha'));
  return (
    <>
      <p>{t('addHelp')}</p>
      {needsFencing && (
        <div className="ways">
          <StateText state="warning">{hazards('HA_FENCING_MANUAL')}</StateText>
          <ActionButtons of={[turnOn]} isMinor />
        </div>
      )}
    </>
  );
}

/** Returns the form that puts one of these guests, or a unit, under HA. */
export function useAddResource() {
  const fields = useResourceFields();
  return (guests: Guest[]): FormSpec => ({
    title: t('add'),
    intro: <Intro />,
    fields: [
      {
        name: 'guest',
        label: m('guest'),
        isLocal: true,
        options: [
          ...guests.map((guest) => ({ value: guest.name ?? guest.id, label: labelOf(guest) })),
          { value: '', label: t('aUnit') },
        ],
      },
      { name: 'unit', label: t('unit'), isLocal: true, isRequired: true, when: ({ guest }) => !guest },
      { ...volumesField(), when: ({ guest }) => !guest },
      ...fields,
      { name: 'accept-softdog', label: t('acceptSoftdog'), kind: 'flag', isAdvanced: true },
    ],
    suggest({ guest }) {
      const chosen = guests.find(({ id, name = id }) => name === guest);
      return { state: chosen && !chosen.running ? 'stopped' : 'started' };
    },
    warns: true,
    run: (params, { guest, unit }) =>
      request('POST', '/cluster/ha/resources', { ...params, sid: guest ? `vm:${guest}` : `unit:${unit}` }),
  });
}
