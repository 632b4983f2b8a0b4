import { useId, useState } from 'react';
import { Button, Checkbox, FormGroup, TextArea } from '../../pf';
import { Checkboxes, type FieldProps, SelectField, TextField, useField } from '../field';
import { dayOf, endOfDay, type Field, named, objectionTo, type Values } from './model';
import { m } from './texts';

/** Keeps its own text: a date is incomplete while it is typed. */
function DateField(props: FieldProps) {
  const [day, setDay] = useState(dayOf(props.value));
  function change(next: string) {
    setDay(next);
    props.onChange(endOfDay(next));
  }
  return <TextField {...props} type="date" value={day} onChange={change} />;
}

/** A text that is pasted, or read from a file. */
function FileField(props: FieldProps) {
  const { group, control, note } = useField(props);
  return (
    <FormGroup {...group} className="from-file">
      <TextArea
        {...control}
        rows={4}
        spellCheck={false}
        resizeOrientation="vertical"
        value={props.value}
        onChange={(_, text) => props.onChange(text)}
      />
      <input
        type="file"
        aria-label={m('fromFile', { name: props.label })}
        onChange={({ target }) => void target.files?.[0]?.text().then(props.onChange)}
      />
      {note}
    </FormGroup>
  );
}

function Input({ field, value, onChange }: { field: Field } & Pick<FieldProps, 'value' | 'onChange'>) {
  const id = useId();
  const { kind, options, suggestions } = field;
  const props = {
    ...field,
    value,
    onChange,
    error: objectionTo(field, value),
    warning: value && field.doubt?.(value),
  };
  /** What is set stays on offer, also if the user may not list it. */
  const offered = (set: string[]) => [
    ...(options ?? []),
    ...named(set.filter((one) => !options?.some((option) => option.value === one))),
  ];
  switch (kind) {
    case 'flag':
    case 'negated': {
      const [on, off] = kind === 'flag' ? ['1', '0'] : ['0', '1'];
      return (
        <Checkbox
          id={id}
          label={field.label}
          description={field.help}
          isChecked={value === on}
          onChange={(_, isOn) => onChange(isOn ? on : off)}
        />
      );
    }
    case 'many': {
      const chosen = value.split(',').filter(Boolean);
      const all = offered(chosen);
      if (all.length === 0) return null;
      return (
        <div className={all.length > 8 ? 'many' : undefined}>
          <Checkboxes {...props} options={all} value={chosen} onChange={(next) => onChange(next.join())} />
        </div>
      );
    }
    case 'date':
      return <DateField {...props} />;
    case 'file':
      return <FileField {...props} />;
    case 'number':
      return <TextField {...props} inputMode="numeric" />;
    case 'password':
      return <TextField {...props} type="password" autoComplete="new-password" />;
    case 'own-password':
      return <TextField {...props} type="password" autoComplete="current-password" />;
  }
  if (options) return <SelectField {...props} options={offered([value])} />;
  return (
    <TextField {...props} list={suggestions && id}>
      {suggestions && (
        <datalist id={id}>
          {suggestions.map((one) => (
            <option key={one} value={one} />
          ))}
        </datalist>
      )}
    </TextField>
  );
}

export function Inputs({
  fields,
  values,
  onChange,
}: {
  fields: Field[];
  values: Values;
  onChange: (edit: Values) => void;
}) {
  const [showsAll, setShowsAll] = useState(false);
  const advanced = fields.filter(({ isAdvanced }) => isAdvanced);
  const input = (field: Field) => (
    <div key={field.name} className={field.isHalf ? 'half' : undefined}>
      <Input
        field={field}
        value={values[field.name] ?? ''}
        onChange={(value) => onChange({ [field.name]: value })}
      />
    </div>
  );
  return (
    <div className="inputs">
      {fields.filter(({ isAdvanced }) => !isAdvanced).map(input)}
      {advanced.length > 0 && (
        <div>
          <Button variant="link" isInline aria-expanded={showsAll} onClick={() => setShowsAll(!showsAll)}>
            {m(showsAll ? 'fewerOptions' : 'moreOptions')}
          </Button>
        </div>
      )}
      {showsAll && advanced.map(input)}
    </div>
  );
}
