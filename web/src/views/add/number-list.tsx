// A property that is a list of KEY=NUMBER, with a field for each key.
import { useState } from 'react';
import { type FieldProps, useField } from '../../parts/field';
import { inKibibytes } from '../../parts/manage/model';
import { FormGroup, TextInput } from '../../pf';
import './form.css';
import { hints, keyLabels } from './texts';
import { joinPairs, pairsOf } from './values';

function NumberList({ keys, ...field }: FieldProps & { keys: (keyof typeof keyLabels.texts)[] }) {
  const { group, control, note } = useField(field);
  const pairs = pairsOf(field.value);
  return (
    <FormGroup {...group} role="group">
      <div className="numbers">
        {keys.map((key) => (
          <label key={key}>
            <small>{keyLabels(key)}</small>
            <TextInput
              {...control}
              id={`${control.id}-${key}`}
              type="number"
              min={0}
              step="any"
              value={pairs[key] ?? ''}
              onChange={(_, text) => field.onChange(joinPairs({ ...pairs, [key]: text }))}
            />
          </label>
        ))}
      </div>
      {note}
    </FormGroup>
  );
}

/** keep-all=1 excludes the numbers, and looks like none of them. */
export const RetentionField = (field: FieldProps) => (
  <NumberList
    {...field}
    help={hints('prune-backups')}
    value={joinPairs({ ...pairsOf(field.value), 'keep-all': '' })}
    keys={['keep-last', 'keep-hourly', 'keep-daily', 'keep-weekly', 'keep-monthly', 'keep-yearly']}
  />
);

const converted = (list: string, convert: (text: string) => string) =>
  joinPairs(
    Object.fromEntries(Object.entries(pairsOf(list)).map(([key, text]) => [key, text && convert(text)])),
  );

/** In MiB/s, like every limit on a page. What is being typed stays as it is, though it is rounded to KiB/s. */
export function LimitsField({ value, onChange, ...field }: FieldProps) {
  const [typed, setTyped] = useState('');
  return (
    <NumberList
      {...field}
      keys={['default', 'move', 'clone', 'migration', 'restore']}
      value={
        converted(typed, inKibibytes) === value
          ? typed
          : converted(value, (text) => String(Number(text) / 1024))
      }
      onChange={(list) => {
        setTyped(list);
        onChange(converted(list, inKibibytes));
      }}
    />
  );
}
