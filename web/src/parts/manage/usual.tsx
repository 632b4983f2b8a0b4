// Fields and cells that many lists have.
import { word } from '../../i18n/words';
import { StateText } from '../state';
import type { Column } from '../table-row';
import { type Field, named } from './model';
import { m } from './texts';

export const nameField = (name: string): Field => ({
  name,
  label: word('name'),
  isKey: true,
  isRequired: true,
});
export const commentField = (): Field => ({ name: 'comment', label: m('comment') });

export const enabledField = (name: 'enable' | 'disable'): Field =>
  name === 'enable'
    ? { name, label: m('enabled'), kind: 'flag', initial: '1' }
    : { name, label: m('enabled'), kind: 'negated' };

export const bandwidthField = (): Field => ({
  name: 'bwlimit',
  label: m('bandwidth'),
  kind: 'number',
  isLocal: true,
  isAdvanced: true,
});

/** Options of which none is chosen in advance. */
export const oneOf = (names: string[]) => [{ value: '', label: m('choose') }, ...named(names)];

export const commentColumn = (): Column<{ comment?: string }> => ({
  title: m('comment'),
  wideOnly: true,
  cell: ({ comment }) => comment,
});

/** A list of the API, for reading. */
export const spaced = (list = '') => list.replaceAll(',', ', ');

export const Enabled = ({ is, error }: { is: boolean; error?: string }) =>
  error ? (
    <StateText state="failed" why={error}>
      {m('faulty')}
    </StateText>
  ) : (
    <StateText state={is ? 'ok' : 'off'}>{m(is ? 'enabled' : 'disabled')}</StateText>
  );
