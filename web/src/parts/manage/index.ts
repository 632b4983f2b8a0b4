// A list of things with forms to add, change and remove them: what all pages of settings are made of.
import './manage.css';

export { editAction, FormDialog, formAction, removeAction, type FormSpec } from './form-dialog';
export { ActionButtons, ItemList } from './item-list';
export { choices, inKibibytes, named, type Field, type Values } from './model';
export { showResult, showSecret } from './result';
export { TabbedPage } from './tabbed-page';
export {
  bandwidthField,
  commentColumn,
  commentField,
  Enabled,
  enabledField,
  nameField,
  oneOf,
  spaced,
} from './usual';
export { m } from './texts';
