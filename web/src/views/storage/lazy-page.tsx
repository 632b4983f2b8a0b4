// The daemon lists the volumes while the browser still loads the page's code.
import { lazy, Suspense } from 'react';
import { useParams } from 'wouter';
import { useApi } from '../../api';
import { Loading } from '../../parts/feedback';
import { PageSection } from '../../pf';
import { useStorages } from '../storages/use-storages';
import { type Site, useSite, useVolumes } from './site';
import { useSnapshotCounts, useSnapshotPages } from './snapshot-counts';

const StoragePage = lazy(async () => ({ default: (await import('./storage')).StoragePage }));

function AskForVolumes({ site, tab }: { site: Site; tab?: string }) {
  useSnapshotPages(site, tab === 'snapshots');
  useSnapshotCounts(site, 0, tab === 'volumes');
  useVolumes(site);
  useApi(`${site.route}/uses`, {}, { enabled: site.isWorking });
  return null;
}

export function LazyStoragePage() {
  const { id, node, tab } = useParams<{ tab?: string; id: string; node?: string }>();
  const site = useSite(
    useStorages().storages?.find((storage) => storage.id === id),
    node,
  );
  return (
    <>
      {site && <AskForVolumes site={site} tab={tab} />}
      <Suspense
        fallback={
          <PageSection>
            <Loading />
          </PageSection>
        }
      >
        <StoragePage />
      </Suspense>
    </>
  );
}
