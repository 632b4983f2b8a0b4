import { lazyView, type Page } from '../../frame/page';
import { word } from '../../i18n/words';
import { countOf } from '../problems/use-troubles';

const MANUAL_OF_TAB = new Map([
  ['certificates', 'reference/https.html#certificates'],
  ['members', 'howto/cluster.html'],
  ['links', 'howto/cluster.html'],
]);

export const clusterPage: Page = {
  address: '/cluster/:tab?',
  View: lazyView(() => import('./cluster'), 'ClusterPage'),
  label: () => word('cluster'),
  sidebar: { position: 70, useAttention: countOf('/cluster') },
  privilege: 'Sys.Audit',
  manual: ({ tab }) => (tab ? MANUAL_OF_TAB.get(tab) : 'howto/operate.html'),
};
