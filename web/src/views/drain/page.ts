import { lazyView, type Page } from '../../frame/page';

export const drainPage: Page = {
  address: '/storage/:id/drain',
  View: lazyView(() => import('./drain'), 'DrainPage'),
  manual: 'howto/move.html#drain-a-storage',
};
