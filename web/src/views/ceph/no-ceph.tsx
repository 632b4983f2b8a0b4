import { useObstacle } from '../../api';
import { ActionButton } from '../../parts/actions';
import { Empty } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { PageSection } from '../../pf';
import { t } from './texts';

export function NoCeph() {
  const obstacle = useObstacle()({ privilege: 'Datastore.Allocate', path: '/storage' });
  return (
    <>
      <Head title="Ceph" />
      <PageSection>
        <Empty
          title={t('none')}
          action={
            <ActionButton to="/storage/add/rbd" obstacle={obstacle}>
              {t('add')}
            </ActionButton>
          }
        >
          {t('noneHelp')}
        </Empty>
      </PageSection>
    </>
  );
}
