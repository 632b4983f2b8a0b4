// The storage that the node takes along: an existing one, or a new one with the form of Add.
import { useState } from 'react';
import type { StorageType } from '../../api/types';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { type FieldProps, SelectField, TextField } from '../../parts/field';
import { StorageFields } from '../add/fields';
import { propertyLabel } from '../add/property-field';
import { commandOptions, filled, propertyOf, suggestId, type Values } from '../add/values';
import { isFree, lunName } from '../san/model';
import { useSan } from '../san/queries';
import { typeLabel } from '../storages/model';
import { useStorageTypes } from '../storages/schema';
import { useStorages } from '../storages/use-storages';
import { stageTitle, t } from './texts';

/** Not a type of storage: LVM on an empty LUN. */
const LUN = ':lun';

/** The daemon restricts the storage to the node. */
const withoutSharing = (type: StorageType): StorageType => ({
  ...type,
  form: type.form.filter(({ property }) => property !== 'nodes' && property !== 'shared'),
  properties: type.properties.filter(({ name }) => name !== 'nodes' && name !== 'shared'),
});

const requiredOf = (type: StorageType) =>
  type.form
    .map(({ property }) => property)
    .filter((name) => name === 'storage' || propertyOf(type, name)?.required);

const defaultContent = ({ contents }: StorageType) =>
  contents.filter((kind) => ['images', 'rootdir', 'iso'].includes(kind)).join(',');

function LunField({ node, ...field }: Omit<FieldProps, 'label'> & { node: string }) {
  const luns = useSan().data?.luns.filter((lun) => isFree(lun) && lun.nodes[node]) ?? [];
  const options = luns.map((lun) => ({
    value: lun.wwid,
    label: `${lunName(lun)}, ${size(lun.size)} (${lun.wwid})`,
  }));
  return <SelectField {...field} label="LUN" options={[{ value: '', label: '' }, ...options]} isRequired />;
}

export function useTarget(node: string) {
  const types =
    useStorageTypes().data?.filter(({ plugin, contents }) => plugin && contents.includes('images')) ?? [];
  const storages = useStorages().storages ?? [];
  const [kind, setKind] = useState('');
  const [typed, setTyped] = useState<Values>({});
  const type = types.find(({ type }) => type === kind);
  const taken = storages.map(({ id }) => id);
  const values: Values = type
    ? { storage: suggestId(filled(typed), taken), content: defaultContent(type), ...typed }
    : typed;
  const params = filled({ type: kind === LUN ? 'lvm' : kind, ...values });
  const required = type ? requiredOf(type) : kind === LUN ? ['wwid', 'storage'] : ['storage'];
  const set = (name: string, value: string) => setTyped((before) => ({ ...before, [name]: value }));
  const bind = (name: string) => ({
    name,
    value: values[name] ?? '',
    onChange: (value: string) => set(name, value),
  });
  const kinds = [
    { value: '', label: t('existing') },
    { value: LUN, label: t('newLun') },
    ...types.map(({ type }) => ({ value: type, label: t('newOfType', { type: typeLabel(type) }) })),
  ];
  const own = storages
    .filter(({ rows, isShared }) => {
      const users = rows.filter(({ state }) => state !== 'disabled').map((row) => row.node);
      return users.includes(node) && (!isShared || users.length === 1);
    })
    .map(({ id }) => id);

  function chooseKind(next: string) {
    setKind(next);
    setTyped({});
  }

  return {
    params,
    isComplete: required.every((name) => params[name]),
    options: commandOptions(type, params),
    /** The suggested ID would move on as soon as the storage appears. */
    keepId: () => set('storage', params.storage ?? ''),
    fields: (
      <>
        <SelectField
          name="type"
          label={stageTitle('prepare')}
          help={t('targetHelp', { node })}
          value={kind}
          onChange={chooseKind}
          options={kinds}
        />
        {!kind && (
          <SelectField
            {...bind('storage')}
            label={word('storage')}
            options={['', ...own].map((id) => ({ value: id, label: id }))}
          />
        )}
        {kind === LUN && <LunField {...bind('wwid')} node={node} />}
        {kind === LUN && <TextField {...bind('storage')} label={propertyLabel('storage')} isRequired />}
        {type && (
          <StorageFields
            key={kind}
            type={withoutSharing(type)}
            values={{ ...values, nodes: node }}
            onChange={set}
          />
        )}
      </>
    ),
  };
}
