import LockIcon from '@patternfly/react-icons/dist/esm/icons/lock-icon';
import { type DragEvent, type ReactNode, useMemo, useState } from 'react';
import { navigate, usePathname, useSearch } from 'wouter/use-browser-location';
import { useMay } from '../../api/obstacle';
import type { Volume } from '../../api/types';
import { compareNames, size } from '../../i18n/format';
import { DataTable } from '../../parts/data-table';
import { Empty, QueryError } from '../../parts/feedback';
import { FilterBar, NoMatch } from '../../parts/filter';
import { useQueryParam } from '../../parts/query';
import { matches } from '../../parts/search';
import { Named } from '../../parts/state';
import { Button } from '../../pf';
import { stateOf } from '../storages/model';
import { shortName, volumeName } from '../storages/names';
import { columnsOf, type Row } from './columns';
import { type Kind, kindOf } from './kinds';
import { PruneButton } from './prune';
import { Selection } from './selection';
import { type Site, useVolumes } from './site';
import { useSnapshotCounts, useVolumesWithSnapshots } from './snapshot-counts';
import { t } from './texts';
import { UploadDialog, uploadKinds } from './upload-dialog';
import { ownerOf, tellUse, type Uses, useUses } from './uses';
import { useVolumeActions } from './volume-actions';
import { VolumeDetails } from './volume-details';

const newestFirst = (a: Volume, b: Volume) => (a.content === 'backup' ? (b.ctime ?? 0) - (a.ctime ?? 0) : 0);
const byGuest = (a: Volume, b: Volume) =>
  (a.vmid ?? Infinity) - (b.vmid ?? Infinity) || newestFirst(a, b) || compareNames(a.volid, b.volid);

/** Offers to show only the disks whose guest does not exist. */
function Orphans({ orphans }: { orphans: Volume[] }) {
  const [only, setOnly] = useQueryParam('only');
  const bytes = orphans.reduce((sum, { size = 0, used = size }) => sum + used, 0);
  if (orphans.length === 0) return null;
  return (
    <Button variant="link" onClick={() => setOnly(only ? '' : 'orphans')}>
      {only ? t('showAll') : t('orphans', { n: orphans.length, size: size(bytes) })}
    </Button>
  );
}

const LooseDisks = ({ uses: { loose } }: { uses: Uses }) =>
  loose.length > 0 && (
    <details>
      <summary>{t('looseDisks', { count: loose.length })}</summary>
      {loose.map((use) => (
        <div key={`${use.node} ${use.volid} ${tellUse(use)}`}>
          <code>{use.volid}</code> {tellUse(use)}
        </div>
      ))}
    </details>
  );

interface TableProps {
  site: Site;
  tab: Kind | 'snapshots';
  query: { data?: Volume[]; error: Error | null };
  empty: ReactNode;
}

function useRows(volumes: Volume[] | undefined, kind: Kind, uses: Uses) {
  const [text] = useQueryParam('q');
  const [only] = useQueryParam('only');
  const all = useMemo(
    () =>
      volumes
        ?.flatMap((volume, position) => (kindOf(volume.content) === kind ? { ...volume, position } : []))
        .sort(byGuest),
    [volumes, kind],
  );
  return useMemo(() => {
    const orphans = new Set(all?.filter((row) => row.orphan && !uses.away && uses.of(row)?.length === 0));
    const rows = all?.filter(
      (row) =>
        (!only || orphans.has(row)) &&
        (!text || matches(text, volumeName(row), ownerOf(row, uses), row.notes)),
    );
    return { count: all?.length, rows, orphans: [...orphans] };
  }, [all, text, only, uses]);
}

function VolumeTable({ site, tab, query: { data, error }, empty }: TableProps) {
  const kind = kindOf(tab);
  const uses = useUses(site);
  const { count, rows, orphans } = useRows(data, kind, uses);
  const [selected, setSelected] = useState(new Set<string>());
  const search = useSearch();
  const base = `${site.address}/${tab}`;
  const addressOf = (name?: string) => `${base}${name ? `/${encodeURIComponent(name)}` : ''}${search}`;
  const open = decodeURIComponent(usePathname().slice(base.length + 1));
  const { actionsOf, markOf, failure, dialog } = useVolumeActions(site, uses, data);
  const seesAll =
    useMay('Datastore.Allocate', `/storage/${site.storage.id}`) ||
    !['volumes', 'backup', 'snippets'].includes(kind);
  const nameCell = (row: Row) => (
    <Named
      to={addressOf(volumeName(row))}
      name={shortName(row)}
      what={
        markOf(row) ??
        (!!row.protected && (
          <>
            <LockIcon /> {t('protected')}
          </>
        ))
      }
    />
  );

  if (!data && !site.isWorking) return <Empty title={t('cannotList')}>{stateOf(site.status).label}</Empty>;
  if (!data && error) return <QueryError error={error} />;
  return (
    <>
      <QueryError error={error ?? failure} />
      {tab === 'volumes' && <LooseDisks uses={uses} />}
      {count !== 0 && (
        <FilterBar label={t('filter')} placeholder={t('filterHint')}>
          {kind === 'backup' && <PruneButton site={site} />}
          <Selection
            site={site}
            volumes={rows?.filter((row) => selected.has(volumeName(row))) ?? []}
            onClear={() => setSelected(new Set())}
          />
          <Orphans orphans={orphans} />
        </FilterBar>
      )}
      <DataTable<Row>
        label={t(tab)}
        selected={selected}
        onSelect={setSelected}
        rows={rows}
        rowKey={volumeName}
        rowName={shortName}
        columns={columnsOf(site, kind, uses, nameCell)}
        actions={actionsOf}
        rowClass={() => (site.isWorking ? undefined : 'is-away')}
        details={(volume) => <VolumeDetails site={site} volume={volume} />}
        openKey={open}
        onOpen={(name) => navigate(addressOf(name), { replace: true })}
        empty={
          count ? (
            <NoMatch title={t('noMatch')} />
          ) : !site.isWorking ? (
            <Empty title={t('volumesUnknown')} />
          ) : seesAll ? (
            empty
          ) : (
            <Empty title={t('noneVisible')}>{t('hiddenHint')}</Empty>
          )
        }
      />
      {dialog}
    </>
  );
}

export function Volumes({ site, kind }: { site: Site; kind: Kind }) {
  const { data, error } = useVolumes(site);
  const [dropped, setDropped] = useState<File>();
  const takesFiles = uploadKinds(site).length > 0;
  // The first rows will ask for them, but only once they are drawn.
  useSnapshotCounts(site, 0, kind === 'volumes');

  function onDrag(event: DragEvent) {
    if (!takesFiles || !event.dataTransfer.types.includes('Files')) return;
    event.preventDefault();
    if (event.type === 'drop') setDropped(event.dataTransfer.files[0]);
  }

  return (
    <div onDragOver={onDrag} onDrop={onDrag}>
      <VolumeTable
        site={site}
        tab={kind}
        query={{ data, error }}
        empty={<Empty title={t('noVolumes')}>{uploadKinds(site).includes(kind) && t('dropHint')}</Empty>}
      />
      {dropped && <UploadDialog site={site} dropped={dropped} onClose={() => setDropped(undefined)} />}
    </div>
  );
}

export function Snapshots({ site }: { site: Site }) {
  const { data, error, searched } = useVolumesWithSnapshots(site);
  return (
    <>
      {searched !== undefined && <p className="dim check-note">{t('searching', { n: searched })}</p>}
      <VolumeTable
        site={site}
        tab="snapshots"
        query={{ data, error }}
        empty={<Empty title={t('noSnapshots')}>{t('snapshotHint')}</Empty>}
      />
    </>
  );
}
