import { lazyView, type Page } from '../../frame/page';
import { translated } from '../../i18n';
import { countOf } from '../problems/use-troubles';

export const haPage = {
  address: '/ha',
  View: lazyView(() => import('./ha'), 'HaPage'),
  label: translated(['High availability', 'Hochverfügbarkeit', '高可用', 'Висока доступність']),
  sidebar: { position: 50, useAttention: countOf('/ha') },
  privilege: 'Sys.Audit',
  manual: 'howto/ha.html',
} satisfies Page;
