import { useCluster } from '../../api';
import type { StorageType } from '../../api/types';
import { word } from '../../i18n/words';
import { Checkboxes, type FieldProps, SelectField, TextField, useField } from '../../parts/field';
import { Checkbox, FormGroup, TextArea } from '../../pf';
import { contentLabel } from '../storages/model';
import { splitList } from '../storages/names';
import { LimitsField, RetentionField } from './number-list';
import { ScanField } from './scan-field';
import { hints, labels, t, valueLabels } from './texts';
import { isTarget, propertyOf, type Values } from './values';

export interface FormProps {
  type: StorageType;
  values: Values;
  onChange: (name: string, value: string) => void;
  /** The storage exists: fixed properties are shown as text. */
  isEdit?: boolean;
}

/** Properties without a label keep the name that they have in storage.cfg. */
export const propertyLabel = (name: string) => (labels.has(name) ? labels(name) : name);

/** No list means all nodes, including those that join later. */
function NodesField(field: FieldProps) {
  const members = useCluster().nodes.map(({ name }) => name);
  const chosen = field.value ? splitList(field.value) : members;
  const all = [...new Set([...members, ...chosen])];
  function choose(nodes: string[]) {
    if (nodes.length > 0) field.onChange(nodes.length === all.length ? '' : nodes.sort().join(','));
  }
  return (
    <Checkboxes
      {...field}
      help={undefined}
      value={chosen}
      onChange={choose}
      options={all.map((name) => ({ value: name, label: name }))}
    />
  );
}

function ContentField({ kinds, ...field }: FieldProps & { kinds: string[] }) {
  const isReal = (kind: string) => kind !== 'none';
  return (
    <Checkboxes
      {...field}
      help={undefined}
      value={splitList(field.value).filter(isReal)}
      onChange={(chosen) => field.onChange(chosen.sort().join(',') || 'none')}
      options={kinds.filter(isReal).map((kind) => ({ value: kind, label: contentLabel(kind) }))}
    />
  );
}

const isOn = (text: string) => ['1', 'yes', 'on', 'true'].includes(text);

function FlagField({ fallback, ...field }: FieldProps & { fallback: string }) {
  const { control, note } = useField(field);
  return (
    <FormGroup>
      <Checkbox
        id={control.id}
        aria-describedby={control['aria-describedby']}
        label={field.label}
        isChecked={isOn(field.value || fallback)}
        onChange={(_, checked) => field.onChange(checked === isOn(fallback) ? '' : String(Number(checked)))}
      />
      {note}
    </FormGroup>
  );
}

/** A keyring has several lines, which a password field would join. */
function KeyField(field: FieldProps) {
  const { group, control, note } = useField(field);
  return (
    <FormGroup {...group}>
      <TextArea
        {...control}
        rows={2}
        resizeOrientation="vertical"
        spellCheck={false}
        autoComplete="off"
        value={field.value}
        onChange={(_, text) => field.onChange(text)}
      />
      {note}
    </FormGroup>
  );
}

/** The control that the schema calls for. */
export function PropertyField({ name, ...form }: FormProps & { name: string }) {
  const { type, values, isEdit } = form;
  const property = propertyOf(type, name);
  const entry = type.form.find((entry) => entry.property === name);
  const fallback = String(property?.default ?? '');
  const field: FieldProps = {
    name,
    label: name === 'portals' && property?.required ? labels('allPortals') : propertyLabel(name),
    value: values[name] ?? '',
    onChange: (value) => form.onChange(name, value),
    help:
      isEdit && property?.secret
        ? t('keepSecret')
        : hints.has(name)
          ? hints(name)
          : !labels.has(name) && property?.description?.replaceAll('`', ''),
    // The daemon fills in required properties that are not in the form, such as a mount point.
    isRequired: name === 'storage' || (!!entry && !!property?.required && !(isEdit && property.secret)),
  };

  if (isEdit && (name === 'storage' || property?.fixed)) {
    return (
      <dl className="fixed">
        <dt>{field.label}</dt>
        <dd>
          {property?.type === 'boolean'
            ? word(isOn(field.value || fallback) ? 'yes' : 'no')
            : field.value || fallback || word('none')}
        </dd>
      </dl>
    );
  }
  if (name === 'nodes') return <NodesField {...field} />;
  if (name === 'content' && isTarget(type))
    return (
      <FlagField
        {...field}
        label={t('wholeLuns')}
        fallback=""
        value={field.value === 'none' ? '' : '1'}
        onChange={(on) => field.onChange(on ? 'images' : 'none')}
      />
    );
  if (name === 'content') return <ContentField {...field} kinds={type.contents} />;
  if (name === 'prune-backups') return <RetentionField {...field} />;
  if (name === 'bwlimit') return <LimitsField {...field} />;
  if (name === 'keyring') return <KeyField {...field} />;
  // Ceph's tools print a user with this prefix, and its libraries add the prefix themselves.
  if (name === 'username' && propertyOf(type, 'monhost'))
    return (
      <TextField
        {...field}
        placeholder={fallback}
        onChange={(text) => field.onChange(text.replace(/^client\./, ''))}
      />
    );
  if (entry?.scan && !isEdit) return <ScanField {...field} type={type} scan={entry.scan} values={values} />;
  if (property?.type === 'boolean') return <FlagField {...field} fallback={fallback} />;
  if (property?.values) {
    const options = (name === 'format' ? type.formats : property.values).map((value) => ({
      value,
      label: valueLabels.has(value) ? valueLabels(value) : value,
    }));
    return <SelectField {...field} options={[{ value: '', label: t('default') }, ...options]} />;
  }
  if (property?.secret) return <TextField {...field} type="password" autoComplete="new-password" />;
  return (
    <TextField
      {...field}
      placeholder={fallback.includes(' ') ? undefined : fallback}
      inputMode={property?.type === 'integer' ? 'numeric' : undefined}
    />
  );
}
