// A form as data. Its values are texts, as the API takes them: flags are 0 or 1, and lists have commas.
import type { Option } from '../field';
import { m } from './texts';

export type Values = Record<string, string>;

export interface Field {
  /** The API's name of the parameter. */
  name: string;
  label: string;
  /** The default is a line of text, or one of the `options`. A `negated` flag is 0 when it is checked. */
  kind?: 'password' | 'own-password' | 'number' | 'date' | 'flag' | 'negated' | 'many' | 'file';
  options?: Option[];
  suggestions?: string[];
  /** If the thing has no value of its own. */
  initial?: string;
  help?: string;
  isRequired?: boolean;
  /** It names the thing: it can't be changed, and is an argument of the command. */
  isKey?: boolean;
  /** Not a parameter: only `values` has it. */
  isLocal?: boolean;
  isAdvanced?: boolean;
  /** Two of these share a line. */
  isHalf?: boolean;
  /** Says what is wrong with a value that is not empty. The form can't be sent then. */
  objection?: (value: string) => string | undefined;
  /** Says why a value that is not empty may not be meant. It can be sent all the same. */
  doubt?: (value: string) => string | undefined;
  when?: (values: Values) => boolean;
}

export const named = (names: string[] = []): Option[] => names.map((value) => ({ value, label: value }));

export const choices = <Key extends string>(keys: Key[], label: (key: Key) => string): Option[] =>
  keys.map((value) => ({ value, label: label(value) }));

export function initialValues(fields: Field[], current: object = {}): Values {
  const own = current as Record<string, string | number | undefined>;
  const blank = ({ kind, options }: Field) =>
    kind === 'flag' || kind === 'negated' ? '0' : ((kind ? '' : options?.[0]?.value) ?? '');
  return Object.fromEntries(
    fields.map((field) => [field.name, String(own[field.name] ?? field.initial ?? blank(field))]),
  );
}

export const fieldsInUse = (fields: Field[], values: Values, isEdit: boolean) =>
  fields.filter(({ when, isKey }) => !(isEdit && isKey) && (when?.(values) ?? true));

export function objectionTo({ kind, objection }: Field, value = '') {
  if (!value) return undefined;
  const isNoNumber = kind === 'number' && !/^-?\d+([.,]\d+)?$/.test(value.trim());
  return objection?.(value) ?? (isNoNumber ? m('notANumber') : undefined);
}

/** A pasted line often has blanks around it. In a password or a file, they count. */
function textOf({ name, kind }: Field, values: Values) {
  const text = values[name] ?? '';
  return kind === undefined || kind === 'number' ? text.trim() : text;
}

export const sentValues = (fields: Field[], values: Values): Values =>
  Object.fromEntries(
    fields.filter(({ isLocal }) => !isLocal).map((field) => [field.name, textOf(field, values)]),
  );

/** What differs from `before`, so that an edit leaves alone what somebody else has changed meanwhile. */
export const changedValues = (values: Values, before: Values = {}): Values =>
  Object.fromEntries(Object.entries(values).filter(([name, value]) => value !== (before[name] ?? '')));

/** For routes that take the emptied properties in `delete`. */
export function withDeletes(params: Values): Values {
  const emptied = Object.keys(params).filter((name) => params[name] === '');
  const kept = Object.fromEntries(Object.entries(params).filter(([, value]) => value !== ''));
  return emptied.length > 0 ? { ...kept, delete: emptied.join() } : kept;
}

/** The command's arguments and options. A secret has no value there, so the command asks for it. */
export function commandWords(fields: Field[], values: Values, params: Values): string[] {
  const options = Object.entries(params).flatMap(([name, value]) => {
    const field = fields.find((field) => field.name === name);
    if (field?.isKey || field?.kind === 'own-password') return [];
    return field?.kind === 'password' ? [`--${name}`] : [`--${name}`, value];
  });
  return [...fields.filter(({ isKey }) => isKey).map(({ name }) => values[name] ?? ''), ...options];
}

/** A day in the browser's time zone lasts until its last second. The time 0 means never. */
export const endOfDay = (day: string) => String(day ? new Date(`${day}T23:59:59`).getTime() / 1000 : 0);
export const dayOf = (time: string) =>
  Number(time) ? new Date(Number(time) * 1000).toLocaleDateString('sv') : '';

/** From MiB. What is not a number is left for the server to refuse; a tiny limit must not become 0, which is none. */
export const inKibibytes = (text = '') =>
  /^\d+([.,]\d+)?$/.test(text.trim()) ? String(Math.ceil(Number(text.replace(',', '.')) * 1024)) : text;
