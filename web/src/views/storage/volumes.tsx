import { type DragEvent, type ReactNode, useMemo, useState } from 'react';
import { navigate, usePathname, useSearch } from 'wouter/use-browser-location';
import type { Volume } from '../../api/types';
import { compareNames, size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { type Column, DataTable } from '../../parts/data-table';
import { Empty, QueryError } from '../../parts/feedback';
import { FilterBar, NoMatch } from '../../parts/filter';
import { useQueryParam } from '../../parts/query';
import { matches } from '../../parts/search';
import { Named } from '../../parts/state';
import { Button } from '../../pf';
import { contentLabel, stateOf } from '../storages/model';
import { guestLabel, shortName, volumeName } from '../storages/names';
import { isDiskContent, type Site, useVolumes } from './site';
import { SnapshotCount, useVolumesWithSnapshots } from './snapshot-counts';
import { t } from './texts';
import { UploadDialog, uploadKinds } from './upload-dialog';
import { UploadList } from './upload-list';
import { useVolumeActions } from './volume-actions';
import { VolumeDetails } from './volume-details';

type Row = Volume & { position: number };

const dim = (text: string) => <span className="dim">{text}</span>;
const sizeCell = (bytes?: number) => bytes !== undefined && size(bytes);
const ownerOf = (volume: Volume) => guestLabel(volume.guest ?? volume);
const byGuest = (a: Volume, b: Volume) =>
  (a.vmid ?? Infinity) - (b.vmid ?? Infinity) || compareNames(a.volid, b.volid);

const columns = (
  site: Site,
  addressOf: (name: string) => string,
  markOf: (row: Row) => ReactNode,
): Column<Row>[] => [
  {
    title: word('volume'),
    width: 30,
    sortBy: shortName,
    cell: (row) => <Named to={addressOf(volumeName(row))} name={shortName(row)} what={markOf(row)} />,
  },
  { title: t('guest'), width: 16, cell: (row) => ownerOf(row) || dim(contentLabel(row.content)) },
  { title: word('size'), isNumber: true, sortBy: (row) => row.size ?? 0, cell: (row) => sizeCell(row.size) },
  {
    title: t('reallyUsed'),
    isNumber: true,
    wideOnly: true,
    sortBy: (row) => row.used ?? 0,
    cell: (row) => sizeCell(row.used),
  },
  {
    title: t('snapshots'),
    wideOnly: true,
    cell: (row) =>
      row.snapshots ??
      (isDiskContent(row.content) && <SnapshotCount site={site} volid={row.volid} position={row.position} />),
  },
  { title: t('openOn'), wideOnly: true, cell: (row) => row.holders?.map(({ node }) => node).join(', ') },
];

/** Offers to show only the disks whose guest does not exist. */
function Orphans({ volumes }: { volumes: Volume[] }) {
  const [only, setOnly] = useQueryParam('only');
  const orphans = volumes.filter((volume) => volume.orphan);
  const bytes = orphans.reduce((sum, { size = 0, used = size }) => sum + used, 0);
  if (orphans.length === 0) return null;
  return (
    <Button variant="link" onClick={() => setOnly(only ? '' : 'orphans')}>
      {only ? t('showAll') : t('orphans', { n: orphans.length, size: size(bytes) })}
    </Button>
  );
}

interface TableProps {
  site: Site;
  tab: 'volumes' | 'snapshots';
  query: { data?: Volume[]; error: Error | null };
  empty: ReactNode;
}

function VolumeTable({ site, tab, query: { data, error }, empty }: TableProps) {
  const [text] = useQueryParam('q');
  const [only] = useQueryParam('only');
  const search = useSearch();
  const base = `${site.address}/${tab}`;
  const addressOf = (name?: string) => `${base}${name ? `/${encodeURIComponent(name)}` : ''}${search}`;
  const open = decodeURIComponent(usePathname().slice(base.length + 1));
  const { actionsOf, markOf, dialog } = useVolumeActions(site, data);
  const sorted = useMemo(
    () => data?.map((volume, position) => ({ ...volume, position })).sort(byGuest),
    [data],
  );
  const rows = useMemo(
    () => sorted?.filter((row) => (!only || row.orphan) && matches(text, volumeName(row), ownerOf(row))),
    [sorted, text, only],
  );

  if (!data && !site.isWorking) return <Empty title={t('cannotList')}>{stateOf(site.status).label}</Empty>;
  if (!data && error) return <QueryError error={error} />;
  return (
    <>
      <QueryError error={error} />
      {data?.length !== 0 && (
        <FilterBar label={t('filter')} placeholder={t('filterHint')}>
          <Orphans volumes={data ?? []} />
        </FilterBar>
      )}
      <DataTable<Row>
        label={t(tab)}
        rows={rows}
        rowKey={volumeName}
        rowName={shortName}
        columns={columns(site, addressOf, markOf)}
        actions={actionsOf}
        rowClass={() => (site.isWorking ? undefined : 'is-away')}
        details={(volume) => <VolumeDetails site={site} volume={volume} />}
        openKey={open}
        onOpen={(name) => navigate(addressOf(name), { replace: true })}
        empty={data?.length ? <NoMatch title={t('noMatch')} /> : empty}
      />
      {dialog}
    </>
  );
}

export function Volumes({ site }: { site: Site }) {
  const { data, error } = useVolumes(site);
  const [dropped, setDropped] = useState<File>();
  const takesFiles = uploadKinds(site).length > 0;

  function onDrag(event: DragEvent) {
    if (!takesFiles || !event.dataTransfer.types.includes('Files')) return;
    event.preventDefault();
    if (event.type === 'drop') setDropped(event.dataTransfer.files[0]);
  }

  return (
    <div onDragOver={onDrag} onDrop={onDrag}>
      <UploadList storage={site.storage.id} />
      <VolumeTable
        site={site}
        tab="volumes"
        query={{ data, error }}
        empty={<Empty title={t('noVolumes')}>{takesFiles && t('dropHint')}</Empty>}
      />
      {dropped && <UploadDialog site={site} dropped={dropped} onClose={() => setDropped(undefined)} />}
    </div>
  );
}

export function Snapshots({ site }: { site: Site }) {
  const { data, error } = useVolumesWithSnapshots(site);
  return (
    <VolumeTable
      site={site}
      tab="snapshots"
      query={{ data, error }}
      empty={<Empty title={t('noSnapshots')}>{t('snapshotHint')}</Empty>}
    />
  );
}
