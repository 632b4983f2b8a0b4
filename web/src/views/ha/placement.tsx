import { path, request, useApi, useCluster, useObstacle } from '../../api';
import type { Schema } from '../../api/types';
import { word } from '../../i18n/words';
import {
  choices,
  commentField,
  editAction,
  Enabled,
  enabledField,
  type Field,
  formAction,
  ItemList,
  m,
  named,
  nameField,
  removeAction,
  spaced,
  type Values,
} from '../../parts/manage';
import { Named } from '../../parts/state';
import { nodeList, prioritiesOf } from './model';
import { CONSOLE, useGroups, useStatusOf } from './queries';
import { t } from './texts';

type Rule = Schema<'HaRule'>;

const hasNodes = ({ type }: { type?: string }) => type !== 'resource-affinity';
const derive = (values: Values) => ({ nodes: hasNodes(values) ? nodeList(values) : '' });
const check = (values: Values) =>
  hasNodes(values) && !nodeList(values) ? m('missing', { name: word('node') }) : undefined;

/** A priority for each node. */
function useNodeFields(): Field[] {
  const options = [
    { value: '', label: t('notListed') },
    ...choices(['0', '1', '2', '3'], (n) => t(n === '0' ? 'listed' : 'priority', { n })),
  ];
  return useCluster().nodes.map(({ name }) => ({
    name: `@${name}`,
    label: t('runOn', { name }),
    options,
    isLocal: true,
    when: hasNodes,
  }));
}

const tellNodes = (nodes?: string, isStrict?: number) =>
  t(isStrict ? 'onlyOn' : 'preferablyOn', { nodes: spaced(nodes).replace(/:(\d+)/g, ' ($1)') });

function effectOf({ type, nodes, strict, affinity }: Rule) {
  if (!hasNodes({ type })) return t(affinity === 'negative' ? 'negative' : 'positive');
  return affinity === 'negative' ? t('awayFrom', { nodes: spaced(nodes) }) : tellNodes(nodes, strict);
}

export function Rules() {
  const obstacle = useObstacle()(CONSOLE);
  const guests = named(useStatusOf('service').data?.map(({ sid = '' }) => sid));
  const fields: Field[] = [
    {
      name: 'type',
      label: m('type'),
      isHalf: true,
      options: choices(['node-affinity', 'resource-affinity'], t),
      isKey: true,
    },
    { ...nameField('rule'), isHalf: true },
    { name: 'resources', label: m('guests'), kind: 'many', options: guests, isRequired: true },
    ...useNodeFields(),
    { name: 'strict', label: t('strict'), kind: 'flag', when: hasNodes },
    {
      name: 'affinity',
      label: t('placement'),
      options: choices(['negative', 'positive'], t),
      when: (values) => !hasNodes(values),
    },
    enabledField('disable'),
    { ...commentField(), isAdvanced: true },
  ];
  const form = { fields, derive, check, deletes: true, warns: true };
  return (
    <ItemList
      title={t('rules')}
      query={useApi<Rule[]>('/cluster/ha/rules')}
      empty={t('noRules')}
      isMinor
      rowKey={({ rule }) => rule}
      columns={[
        { title: word('name'), width: 20, cell: ({ rule, comment }) => <Named name={rule} what={comment} /> },
        { title: t('placement'), width: 34, cell: effectOf },
        { title: m('guests'), cell: ({ resources }) => spaced(resources) },
        {
          title: word('state'),
          cell: ({ disable, errors }) => <Enabled is={!disable} error={errors?.resources} />,
        },
      ]}
      buttons={[
        formAction(guests.length > 0 ? obstacle : t('none'), {
          ...form,
          title: t('addRule'),
          command: ['ha', 'rules', 'add'],
          run: (params) => request('POST', '/cluster/ha/rules', params),
        }),
      ]}
      actions={(row) => [
        editAction(obstacle, row.rule, {
          ...form,
          current: { ...row, ...prioritiesOf(row.nodes) },
          command: ['ha', 'rules', 'set'],
          run: (params) => request('PUT', path`/cluster/ha/rules/${row.rule}`, { ...params, type: row.type }),
        }),
        removeAction(obstacle, row.rule, {
          command: ['ha', 'rules', 'remove', row.rule],
          run: () => request('DELETE', path`/cluster/ha/rules/${row.rule}`),
        }),
      ]}
    />
  );
}

export function Groups() {
  const obstacle = useObstacle()(CONSOLE);
  const fields: Field[] = [
    nameField('group'),
    ...useNodeFields(),
    { name: 'restricted', label: t('strict'), kind: 'flag' },
    { name: 'nofailback', label: t('failback'), kind: 'negated' },
    commentField(),
  ];
  const form = { fields, derive, check, deletes: true, warns: true };
  return (
    <ItemList
      title={t('groups')}
      query={useGroups()}
      empty={t('noGroups')}
      isMinor
      rowKey={({ group }) => group}
      columns={[
        {
          title: word('name'),
          width: 20,
          cell: ({ group, comment }) => <Named name={group} what={comment} />,
        },
        {
          title: t('placement'),
          cell: ({ nodes, restricted, errors }) =>
            errors ? <Enabled is error={errors.nodes} /> : tellNodes(nodes, restricted),
        },
      ]}
      buttons={[
        formAction(obstacle, {
          ...form,
          title: t('addGroup'),
          command: ['ha', 'groupadd'],
          run: (params) => request('POST', '/cluster/ha/groups', params),
        }),
      ]}
      actions={(row) => [
        editAction(obstacle, row.group, {
          ...form,
          current: { ...row, ...prioritiesOf(row.nodes) },
          command: ['ha', 'groupset'],
          run: (params) => request('PUT', path`/cluster/ha/groups/${row.group}`, params),
        }),
        removeAction(obstacle, row.group, {
          command: ['ha', 'groupremove', row.group],
          run: () => request('DELETE', path`/cluster/ha/groups/${row.group}`),
        }),
      ]}
    />
  );
}
