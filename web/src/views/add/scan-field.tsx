import { createContext, use, useEffect, useId } from 'react';
import { path, useApi, useCluster, useObstacle } from '../../api';
import type { Definition, FormEntry, StorageType } from '../../api/types';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { errorText } from '../../parts/feedback';
import { type FieldProps, Help, TextField } from '../../parts/field';
import { Button, Radio } from '../../pf';
import { MANAGE_STORAGES } from '../storages/actions';
import { splitList } from '../storages/names';
import { CreatePool } from './create-pool';
import { EmptyLuns } from './empty-luns';
import { t } from './texts';
import { useTrial } from './trial';
import { filled, propertyOf, type Values } from './values';

type Row = Record<string, string | number>;

interface Props extends FieldProps {
  type: StorageType;
  scan: NonNullable<FormEntry['scan']>;
  values: Values;
}

/** Takes a scan's objections to the fields that it was made with, such as a key. */
export const ScanObjections = createContext<(byProperty: Values) => void>(() => undefined);

/** More are offered as completions of the text field. */
const MAX_RADIOS = 7;

function describeRow({ options, applications, avail, free = avail }: Row): string {
  const purpose = options === '*' ? t('everyone') : (options ?? applications);
  return [
    purpose && t('isFor', { purpose }),
    free !== undefined && word('free', { size: size(Number(free)) }),
  ]
    .filter(Boolean)
    .join(', ');
}

function useScan({ type, scan, values }: Props) {
  const { local } = useCluster();
  const node = splitList(values.nodes)[0] ?? local;
  const sources = Object.entries(scan.params ?? {});
  const params = filled(
    Object.fromEntries(sources.map(([param, property]) => [param, values[property] ?? ''])),
  );
  const isComplete = sources.every(
    ([param, property]) => params[param] || !propertyOf(type, property)?.required,
  );
  const isAllowed = !useObstacle()({ ...MANAGE_STORAGES, readOnly: true });
  const trial = useTrial<Row[]>(path`/nodes/${node}/scan/${scan.kind}`, params, isComplete && isAllowed);
  const [blamed, objection] = Object.entries(trial.error?.fields ?? {})[0] ?? [];
  const property = blamed && scan.params?.[blamed];
  const report = use(ScanObjections);
  useEffect(() => {
    if (!property || !objection) return;
    report({ [property]: objection });
    return () => report({});
  }, [report, property, objection]);
  return { node, ...trial, error: property ? null : trial.error };
}

/** A value that a scan offers. It can also be typed: servers need not list all that they serve. */
export function ScanField(props: Props) {
  const { scan, values, label, value, onChange } = props;
  const id = useId();
  const { node, data: rows, error, isRunning, repeat } = useScan(props);
  const { data: defined } = useApi<Definition[]>('/storage');
  const describe = (row: Row) => {
    const user = scan.kind === 'lvm' && defined?.find(({ vgname }) => vgname === row[scan.column]);
    return [describeRow(row), user && t('usedBy', { storage: user.storage })].filter(Boolean).join(', ');
  };
  const choices = rows?.map((row) => ({ name: String(row[scan.column]), about: describe(row) })) ?? [];
  const isLong = choices.length > MAX_RADIOS;
  const lacksCeph = error?.hasCode('CANNOT_READ_CONFIG_LOCAL_CEPH');

  return (
    <TextField {...props} type="text" list={isLong ? id : undefined} help={undefined}>
      {isRunning && <Help>{t('scanning')}</Help>}
      {lacksCeph && <Help>{t('noOwnCeph', { node })}</Help>}
      {!isRunning && !lacksCeph && (error || rows?.length === 0) && (
        <Help variant={error ? 'warning' : 'default'}>
          {error ? errorText(error) : t(props.name === 'vgname' ? 'noGroup' : 'nothingFound', { node })}{' '}
          <Button variant="link" isInline onClick={repeat}>
            {word('checkAgain')}
          </Button>
        </Help>
      )}
      {isLong && <Help>{t('found', { n: choices.length })}</Help>}
      {isLong && (
        <datalist id={id}>
          {choices.map(({ name, about }) => (
            <option key={name} value={name}>
              {about}
            </option>
          ))}
        </datalist>
      )}
      {!isLong && choices.length > 0 && (
        <div className="choices scanned" role="radiogroup" aria-label={label}>
          {choices.map(({ name, about }, index) => (
            <Radio
              key={name}
              id={`${id}-${index}`}
              name={id}
              isChecked={name === value}
              onChange={() => onChange(name)}
              label={
                <span className="row">
                  <b>{name}</b> <span className="dim">{about}</span>
                </span>
              }
            />
          ))}
        </div>
      )}
      {props.type.type === 'lvm' && !value && <EmptyLuns />}
      {scan.kind === 'rbd' && rows && !values.monhost && (
        <CreatePool
          node={node}
          onCreated={(pool) => {
            onChange(pool);
            repeat();
          }}
        />
      )}
    </TextField>
  );
}
