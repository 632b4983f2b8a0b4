import { Link } from 'wouter';
import { path, request, useApi, useApiEach, useObstacle } from '../../api';
import type { Schema } from '../../api/types';
import { list, size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { type Column, DataTable } from '../../parts/data-table';
import { Empty, Loaded } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { choices, type Field, formAction, type FormSpec, m, oneOf, removeAction } from '../../parts/manage';
import { Space } from '../../parts/space';
import { Named, StateText } from '../../parts/state';
import { PageSection } from '../../pf';
import { storageAddress } from '../storages/names';
import { t } from './group-texts';
import { isFree, lunName } from './model';
import { lunPage, MODIFY, useSan } from './queries';
import { t as sanText } from './texts';
import type { Lun } from './types';

interface Group {
  name: string;
  luns: Lun[];
  storages: string[];
  locking: string;
}

/** An array's copy of a storage's group, or a guest's group of the same name, is not a part of it. */
function groupsOf(all: Lun[]): Group[] {
  const members = all.filter(({ lookalike_of }) => !lookalike_of?.length);
  return [...new Set(members.flatMap(({ vg }) => vg || []))].sort().map((name) => {
    const luns = members.filter(({ vg }) => vg === name);
    return {
      name,
      luns,
      storages: [...new Set(luns.flatMap(({ storages = [] }) => storages))],
      locking: luns[0]?.lock_type || 'none',
    };
  });
}

const useDetails = (name: string) => useApi<Schema<'VolumeGroup'>>(path`/cluster/vgs/${name}`);

/** Nodes remember what is on a LUN, so only the group itself has its present lock manager. */
function useGroups(luns: Lun[]): Group[] {
  const groups = groupsOf(luns);
  const details = useApiEach<Schema<'VolumeGroup'>>(groups.map(({ name }) => path`/cluster/vgs/${name}`));
  return groups.map((group, index) => ({
    ...group,
    locking: details[index]?.data?.locking ?? group.locking,
  }));
}

function GroupSpace({ name }: { name: string }) {
  const { data, error } = useDetails(name);
  if (error)
    return (
      <StateText state="warning" why={error.message}>
        {word('unknown')}
      </StateText>
    );
  if (data?.missing) return <StateText state="failed">{t('missing', { n: data.missing })}</StateText>;
  return data && <Space used={data.size - data.free} total={data.size} />;
}

/** What stands in the way of a conversion. */
const ActiveVolumes = ({ name }: { name: string }) => (
  <Loaded query={useDetails(name)}>
    {({ nodes }) =>
      Object.entries(nodes).map(([node, { active, error }]) => (
        <StateText
          key={node}
          state={active?.length === 0 ? 'ok' : 'failed'}
          why={reasonText(error) ?? active?.map(({ lv }) => lv).join(', ')}
        >
          {t('activeOn', { node, n: active?.length ?? word('unknown') })}
        </StateText>
      ))
    }
  </Loaded>
);

const lunField = (luns: Lun[]): Field => ({
  name: 'wwid',
  label: 'LUN',
  options: [
    ...oneOf([]),
    ...luns.map((lun) => ({ value: lun.wwid, label: `${lunName(lun)}, ${size(lun.size)}, ${lun.wwid}` })),
  ],
  isKey: true,
  isRequired: true,
});

export const startLocksForm = (name: string): FormSpec => ({
  title: t('start'),
  intro: t('startHelp', { name }),
  command: ['vg', 'start', name],
  run: () => request('POST', path`/cluster/vgs/${name}/start`),
});

function actionsOf({ name, luns, storages, locking }: Group, free: Lun[], obstacle?: string) {
  const route = path`/cluster/vgs/${name}`;
  const unless = (isSo: boolean, reason: string) => obstacle ?? (isSo ? reason : undefined);
  return [
    formAction(unless(free.length === 0, t('noFreeLun')), {
      title: t('grow', { name }),
      intro: t('growHelp'),
      fields: [lunField(free)],
      command: ['vg', 'extend', '--vgname', name],
      run: (params) => request('POST', `${route}/extend`, params),
    }),
    formAction(unless(luns.length < 2, t('oneLun')), {
      title: t('shrink', { name }),
      intro: t('shrinkHelp'),
      fields: [lunField(luns)],
      command: ['vg', 'reduce', '--vgname', name],
      run: (params) => request('POST', `${route}/reduce`, params),
    }),
    formAction(obstacle, {
      title: t('convert'),
      verb: t('convert'),
      intro: (
        <>
          <p>{t('convertHelp', { name })}</p>
          <ActiveVolumes name={name} />
        </>
      ),
      fields: [
        {
          name: 'locking',
          label: t('locking'),
          options: choices(['dlm', 'sanlock', 'none'], t),
          help: t('lockingHelp'),
        },
      ],
      current: { locking },
      danger: locking !== 'none',
      command: ['vg', 'convert', name],
      run: (params) => request('POST', `${route}/convert`, params),
    }),
    formAction(unless(locking === 'none', t('none')), startLocksForm(name)),
    removeAction(unless(storages.length > 0, sanText('inUse', { storages: list(storages) })), name, {
      intro: t('removeHelp'),
      typeToConfirm: name,
      command: ['vg', 'remove', name],
      run: () => request('DELETE', route),
    }),
  ];
}

const columns = (): Column<Group>[] => [
  { title: word('name'), cell: ({ name }) => <Named name={name} /> },
  { title: word('space'), width: 26, cell: ({ name }) => <GroupSpace name={name} /> },
  {
    title: t('luns'),
    cell: ({ luns }) => (
      <span className="ways">
        {luns.map((lun) => (
          <Link key={lun.wwid} href={lunPage(lun.wwid)}>
            {lunName(lun)}
          </Link>
        ))}
      </span>
    ),
  },
  { title: t('locking'), wideOnly: true, cell: ({ locking }) => (t.has(locking) ? t(locking) : locking) },
  {
    title: m('storages'),
    wideOnly: true,
    cell: ({ storages }) => (
      <span className="ways">
        {storages.map((id) => (
          <Link key={id} href={storageAddress(id)}>
            {id}
          </Link>
        ))}
      </span>
    ),
  },
];

export function GroupsPage() {
  const obstacle = useObstacle()(MODIFY);
  const san = useSan();
  const groups = useGroups(san.data?.luns ?? []);
  return (
    <>
      <Head title={sanText('groups')} parent={{ label: 'SAN', to: '/san' }}>
        {t('help')}
      </Head>
      <PageSection>
        <Loaded query={san}>
          {({ luns }) => (
            <DataTable
              label={sanText('groups')}
              columns={columns()}
              rows={groups}
              rowKey={({ name }) => name}
              actions={(group) => actionsOf(group, luns.filter(isFree), obstacle)}
              empty={
                <Empty title={t('noGroups')} action={<Link href="/storage/add/lun">{sanText('use')}</Link>} />
              }
            />
          )}
        </Loaded>
      </PageSection>
    </>
  );
}
