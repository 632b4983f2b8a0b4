// A property that is a list of KEY=NUMBER, with a field for each key.
import { type FieldProps, useField } from '../../parts/field';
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

export const LimitsField = (field: FieldProps) => (
  <NumberList {...field} keys={['default', 'move', 'clone', 'migration', 'restore']} />
);
