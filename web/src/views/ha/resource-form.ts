import { request } from '../../api';
import { word } from '../../i18n/words';
import { choices, commentField, type Field, type FormSpec, m, named } from '../../parts/manage';
import { type Guest, labelOf } from '../guests/queries';
import { useGroups } from './queries';
import { requests, t } from './texts';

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

/** Returns the form that puts one of these guests, or a unit, under HA. */
export function useAddResource() {
  const fields = useResourceFields();
  return (guests: Guest[]): FormSpec => ({
    title: t('add'),
    intro: t('addHelp'),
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
