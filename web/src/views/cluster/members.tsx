import { path, request, useCluster, useObstacle } from '../../api';
import type { Answer } from '../../api/types';
import { clockTime } from '../../i18n/format';
import { word } from '../../i18n/words';
import { Empty, Loading } from '../../parts/feedback';
import {
  ActionButtons,
  editAction,
  type Field,
  formAction,
  type FormSpec,
  ItemList,
  m,
  nameField,
  removeAction,
  showSecret,
} from '../../parts/manage';
import { Named } from '../../parts/state';
import { NodeState } from './node-table';
import { s } from './setup-texts';
import { t } from './texts';

/** Why the user can't change the cluster's members and links. */
export function useRootObstacle() {
  return useObstacle()({ needsRoot: true });
}

const linkFields = (): Field[] =>
  [0, 1].map((n) => ({
    name: `link${n}`,
    label: s('ownAddress', { n }),
    help: s(n ? 'secondLinkHelp' : 'firstLinkHelp'),
    isAdvanced: true,
  }));

const createForm = (): FormSpec => ({
  title: s('create'),
  intro: `${s('createHelp')} ${s('reload')}`,
  fields: [nameField('clustername'), ...linkFields()],
  command: ['cluster', 'create'],
  run: (params) => request('POST', '/cluster/config', params),
});

const joinForm = (node: string): FormSpec => ({
  title: s('join'),
  intro: `${s('joinHelp', { node })} ${s('reload')}`,
  fields: [
    { name: 'token', label: s('token'), kind: 'password', help: s('tokenFrom'), isRequired: true },
    ...linkFields(),
  ],
  typeToConfirm: node,
  command: ['cluster', 'join'],
  run: (params) => request('POST', '/cluster/config/join', { ...params, token: params.token?.trim() }),
});

const tokenForm = (): FormSpec => ({
  title: s('addNode'),
  verb: s('createToken'),
  intro: s('tokenHelp'),
  command: ['cluster', 'token'],
  async run() {
    const { token, expire } = await request<Answer<'/cluster/config/token', 'post'>>(
      'POST',
      '/cluster/config/token',
    );
    showSecret(s('token'), s('pasteToken', { time: clockTime(expire) }), token);
  },
});

export function Alone() {
  const obstacle = useRootObstacle();
  const { local, nodes } = useCluster();
  const ways = [formAction(obstacle, joinForm(local)), formAction(obstacle, createForm())];
  if (nodes.length === 0) return <Loading />;
  return (
    <Empty
      title={s('noCluster')}
      action={
        <div className="ways">
          <ActionButtons of={ways} />
        </div>
      }
    >
      {s('aloneHelp')}
    </Empty>
  );
}

export function Members() {
  const { name: cluster, nodes } = useCluster();
  const obstacle = useRootObstacle();
  if (!cluster) return <Alone />;
  return (
    <ItemList
      title={s('membersOf', { cluster })}
      query={{ data: nodes, error: null }}
      rowKey={({ name }) => name}
      columns={[
        { title: word('node'), cell: ({ name }) => <Named to={path`/nodes/${name}`} name={name} /> },
        { title: word('state'), cell: (node) => <NodeState node={node} /> },
        { title: m('address'), wideOnly: true, cell: ({ ip }) => ip },
        { title: t('votes'), wideOnly: true, cell: ({ votes }) => votes },
      ]}
      buttons={[formAction(obstacle, tokenForm())]}
      actions={({ name, votes, local }) => [
        editAction(obstacle, name, {
          fields: [{ name: 'votes', label: t('votes'), kind: 'number', isRequired: true }],
          current: { votes },
          run: (params) => request('PUT', path`/cluster/config/nodes/${name}`, params),
        }),
        removeAction(local ? s('fromAnother') : obstacle, name, {
          intro: `${s('removeNode', { name })} ${s('reload')}`,
          typeToConfirm: name,
          command: ['cluster', 'node', 'remove', name],
          warns: true,
          run: (params) => request('DELETE', path`/cluster/config/nodes/${name}`, { ...params, sync: false }),
        }),
      ]}
    />
  );
}
