import { lazyView, type Page } from '../../frame/page';

export const nodePage: Page = {
  address: '/nodes/:node',
  View: lazyView(() => import('./node'), 'NodePage'),
  manual: 'howto/operate.html',
};
