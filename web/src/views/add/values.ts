// A form's values are text, as in storage.cfg. An empty value means that the property is not set.
import type { Definition, StorageType } from '../../api/types';

export type Values = Record<string, string>;

/** Removes empty values, and the spaces that come with pasted text. */
export const filled = (values: Values): Values =>
  Object.fromEntries(
    Object.entries(values).flatMap(([name, value]) => (value.trim() ? [[name, value.trim()]] : [])),
  );

export const valuesOf = (definition: Definition): Values =>
  Object.fromEntries(
    Object.entries(definition).flatMap(([name, value]) => (name === 'digest' ? [] : [[name, String(value)]])),
  );

export const propertyOf = (type: StorageType, name: string) =>
  type.properties.find((property) => property.name === name);

/** Its storages are sessions to an array, whose LUNs usually get a volume group. */
export const isTarget = (type: StorageType) => !!propertyOf(type, 'portal') && !propertyOf(type, 'pool');

/** An ID that is not taken, from the server's name or else from what is used on it. */
export function suggestId(values: Values, taken: string[]): string {
  const host = values.server?.includes(':') ? undefined : values.server?.split('.')[0];
  const base = [
    host,
    values.export,
    values.share,
    values.volume,
    values.target?.split(/[:.]/).at(-1),
    values.thinpool,
    values.vgname,
    values.pool,
    values['fs-name'],
    values.path,
  ]
    .map((text) =>
      text
        ?.split('/')
        .findLast(Boolean)
        ?.replace(/[^\w.-]+/g, '-'),
    )
    .find((name) => name && /^[a-z].*[a-z0-9]$/i.test(name));
  let id = base ?? '';
  for (let n = 2; taken.includes(id); n++) id = `${base}-${n}`;
  return id;
}

/** The options of pvesm. Secrets are not shown: it reads them from a file or asks for them. */
export const commandOptions = (type: StorageType | undefined, values: Values): string[] =>
  Object.entries(values).flatMap(([name, value]) => [
    `--${name}`,
    type && propertyOf(type, name)?.secret ? (name === 'keyring' ? 'FILE' : 'SECRET') : value,
  ]);

export const changedNames = (before: Values, after: Values) =>
  Object.keys({ ...before, ...after }).filter((name) => (before[name] ?? '') !== (after[name] ?? ''));

/** The parameters of an update. Only edited properties are sent, so others' changes to the rest stay. */
export function updateParams(before: Values, edits: Values): Values {
  const after = filled({ ...before, ...edits });
  const names = changedNames(before, after).filter((name) => name in edits);
  return filled({
    ...Object.fromEntries(names.map((name) => [name, after[name] ?? ''])),
    delete: names.filter((name) => !after[name]).join(','),
  });
}

/** "keep-last=3,keep-daily=7" */
export const pairsOf = (text: string): Values =>
  Object.fromEntries(
    [...text.matchAll(/([^,=\s]+)=([^,]*)/g)].map(([, key = '', value = '']) => [key, value]),
  );

export const joinPairs = (pairs: Values) =>
  Object.entries(filled(pairs))
    .map((pair) => pair.join('='))
    .join(',');
