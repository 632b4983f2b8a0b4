import { path, request, useObstacle } from '../../api';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { openDialog } from '../../parts/dialog-host';
import { editAction, type Field, FormDialog, formAction, ItemList, m, named } from '../../parts/manage';
import { Named, StateText } from '../../parts/state';
import { useNow } from '../../parts/time';
import { useGuests } from '../guests/queries';
import { t as guestText } from '../guests/texts';
import { reasonOf, stateOf } from './model';
import {
  CONSOLE,
  resourceOf,
  type Status,
  useResources,
  useStatus,
  useStatusOf,
  useTargets,
} from './queries';
import { useAddResource, useResourceFields, volumesField } from './resource-form';
import { states, t } from './texts';

const stateName = (state = '') => (states.has(state) ? states(state) : state);

function Countdown({ seconds }: { seconds: number }) {
  const passed = Math.max(0, useNow() - useStatus().dataUpdatedAt / 1000);
  return <time role="timer">{t('left', { n: Math.max(0, Math.round(seconds - passed)) })}</time>;
}

const ResourceState = ({ row }: { row: Status }) => (
  <StateText state={stateOf(row)} why={[reasonOf(row), reasonText(row.error)].filter(Boolean).join(' ')}>
    {stateName(row.reason_code === 'node-lost' ? 'fence' : row.state)}
    {!!row.wait && (
      <>
        , <Countdown seconds={row.wait} />
      </>
    )}
  </StateText>
);

type How = 'migrate' | 'relocate';

interface MoveProps {
  how: How;
  sid: string;
  nodes: string[];
  onClose: () => void;
}

function Move({ how, sid, nodes, onClose }: MoveProps) {
  const { data: targets = [] } = useTargets(sid, how === 'migrate');
  const refusalOf = (name: string) => reasonText(targets.find(({ node }) => node === name)?.reason);
  const target: Field = { name: 'node', label: m('target'), options: named(nodes), objection: refusalOf };
  return (
    <FormDialog
      title={how === 'migrate' ? guestText('migrateNamed', { name: sid }) : t('relocateNamed', { sid })}
      intro={t(`${how}Help`)}
      fields={[{ ...target, initial: nodes.find((node) => !refusalOf(node)), isKey: true, isRequired: true }]}
      command={['ha', how, sid]}
      run={(params) =>
        how === 'migrate'
          ? request('POST', path`/cluster/ha/resources/${sid}/migrate`, params)
          : request('POST', path`/cluster/ha/resources/${sid}/relocate`, params)
      }
      onClose={onClose}
    />
  );
}

function useActions(obstacle?: string) {
  const { data: resources } = useResources();
  const { data: nodes = [] } = useStatusOf('lrm');
  const fields = useResourceFields();
  return (row: Status) => {
    const { sid = '' } = row;
    const isUnit = sid.startsWith('unit:');
    const targets = nodes
      .filter(({ node, state }) => node !== row.node && state === 'active')
      .map(({ node = '' }) => node);
    const stuck = obstacle ?? (targets.length === 0 ? t('noTarget') : undefined);
    const move = (how: How, label: string, obstacle?: string) => ({
      label: `${label}…`,
      obstacle,
      run: () => openDialog((onClose) => <Move how={how} sid={sid} nodes={targets} onClose={onClose} />),
    });
    return [
      move('migrate', guestText('migrate'), isUnit ? t('unitsRestart') : stuck),
      move('relocate', t('relocate'), stuck),
      editAction(obstacle, sid, {
        fields: isUnit ? [...fields, volumesField()] : fields,
        current: { ...resources?.find((one) => one.sid === sid), ...row, state: row.request_state },
        deletes: true,
        command: ['ha', 'set', sid],
        warns: true,
        run: (params) => request('PUT', path`/cluster/ha/resources/${sid}`, params),
      }),
      formAction(obstacle, {
        title: t('remove'),
        intro: t('removeHelp', { sid }),
        danger: true,
        command: ['ha', 'remove', sid],
        run: () => request('DELETE', path`/cluster/ha/resources/${sid}`),
      }),
    ];
  };
}

export function Resources() {
  const obstacle = useObstacle()(CONSOLE);
  const { data: resources } = useResources();
  const candidates = useGuests().guests?.filter(
    (guest) => guest.owner === 'libvirt' && !resourceOf(guest, resources),
  );
  const addResource = useAddResource();
  return (
    <ItemList<Status>
      title={m('guests')}
      query={useStatusOf('service')}
      rowKey={({ sid = '' }) => sid}
      columns={[
        {
          title: m('guest'),
          width: 20,
          cell: ({ sid, comment }) => (
            <Named name={sid} what={comment ?? resources?.find((one) => one.sid === sid)?.domain} />
          ),
        },
        { title: word('state'), width: 34, cell: (row) => <ResourceState row={row} /> },
        { title: t('requested'), wideOnly: true, cell: ({ request_state }) => stateName(request_state) },
        {
          title: word('node'),
          cell: ({ node, target }) => (target && target !== node ? `${node} → ${target}` : node),
        },
        { title: t('group'), wideOnly: true, cell: ({ group }) => group },
      ]}
      buttons={[
        formAction(obstacle ?? (candidates ? undefined : word('loading')), addResource(candidates ?? [])),
      ]}
      actions={useActions(obstacle)}
    />
  );
}
