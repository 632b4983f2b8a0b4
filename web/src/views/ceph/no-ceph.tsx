import { useLocation } from 'wouter';
import { useObstacle } from '../../api';
import { ActionButton } from '../../parts/actions';
import { Empty, Loaded } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { Issues } from '../../parts/issues';
import { useQueryParam } from '../../parts/query';
import { PageSection } from '../../pf';
import { useSources } from './sources';
import { t } from './texts';

function AddButton({ variant }: { variant?: 'secondary' }) {
  const obstacle = useObstacle()({ privilege: 'Datastore.Allocate', path: '/storage' });
  return (
    <ActionButton to="/storage/add/rbd" variant={variant} obstacle={obstacle}>
      {t('add')}
    </ActionButton>
  );
}

/** There is no cluster, or the address names a storage that is on none. */
export function NoCeph() {
  const [wanted] = useQueryParam('storage');
  const [page] = useLocation();
  return (
    <>
      <Head title="Ceph" />
      <PageSection>
        <Loaded query={useSources()}>
          {(sources) =>
            sources.length > 0 ? (
              <Empty
                title={t('noSuchStorage', { storage: wanted })}
                action={<ActionButton to={page}>{t('showOthers')}</ActionButton>}
              />
            ) : (
              <Empty title={t('none')} action={<AddButton />}>
                {t('noneHelp')}
              </Empty>
            )
          }
        </Loaded>
      </PageSection>
    </>
  );
}

export const NoAdminKey = () => (
  <Issues
    issues={[
      {
        key: 'key',
        state: 'off',
        title: t('noAdminKey'),
        detail: t('noAdminKeyHelp'),
        button: <AddButton variant="secondary" />,
      },
    ]}
  />
);
