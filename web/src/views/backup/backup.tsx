import { Head } from '../../parts/head';
import { PageSection } from '../../pf';
import { Backups } from './backups';
import { Guests } from './guests';
import { Jobs } from './jobs';
import { backupPage } from './page';
import { t } from './texts';

export const BackupPage = () => (
  <>
    <Head title={backupPage.label()}>{t('onlyLibvirt')}</Head>
    <PageSection>
      <Jobs />
      <Guests />
      <Backups />
    </PageSection>
  </>
);
