import { lazyView, type Page } from '../../frame/page';
import { translated } from '../../i18n';

export const backupPage = {
  address: '/backup',
  View: lazyView(() => import('./backup'), 'BackupPage'),
  label: translated(['Guest backups', 'Gast-Sicherungen', '客户机备份', 'Резервні копії машин']),
  sidebar: { position: 45 },
  privilege: 'Sys.Audit',
  manual: 'howto/backup.html',
} satisfies Page;
