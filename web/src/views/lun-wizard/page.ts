import { lazyView, type Page } from '../../frame/page';

export const lunWizardPage: Page = {
  address: '/storage/add/lun',
  View: lazyView(() => import('./lun-wizard'), 'LunWizard'),
};
