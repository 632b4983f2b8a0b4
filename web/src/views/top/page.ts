import { lazyView, type Page } from '../../frame/page';
import { translated } from '../../i18n';

export const topPage = {
  address: '/top/:tab?',
  View: lazyView(() => import('./top'), 'TopPage'),
  label: translated(['Live I/O', 'Aktuelle E/A', '实时 I/O', 'Поточний ввід-вивід']),
  sidebar: { position: 42 },
  manual: 'howto/monitoring.html#find-what-is-slow',
} satisfies Page;
