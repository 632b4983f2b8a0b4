import type { Plugin } from 'vite';

const STAND_IN = '\0without-drawer';

/**
 * PatternFly's Page imports a drawer for notifications, which we don't use. That import would put the
 * dialogs' focus trap on the first page. Remove this plugin before you give Page a `notificationDrawer`.
 */
export const withoutDrawer = (): Plugin => ({
  name: 'without-drawer',
  enforce: 'pre',
  resolveId: (source, importer) =>
    source === '../Drawer' && importer?.endsWith('/components/Page/Page.js') ? STAND_IN : null,
  load: (id) =>
    id === STAND_IN
      ? 'const Nothing = () => null; export { Nothing as Drawer, Nothing as DrawerContent, Nothing as DrawerPanelContent };'
      : null,
});
