import { lazyView, type Page } from '../../frame/page';
import { translated } from '../../i18n';

export const notificationsPage = {
  address: '/notifications',
  View: lazyView(() => import('./notifications'), 'NotificationsPage'),
  label: translated(['Notifications', 'Benachrichtigungen', '通知', 'Сповіщення']),
  sidebar: { position: 90 },
  privilege: 'Sys.Modify',
  manual: 'howto/monitoring.html#alarms',
} satisfies Page;
