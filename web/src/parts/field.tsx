import { type ReactNode, use, useId } from 'react';
import {
  Checkbox,
  FormGroup,
  FormHelperText,
  FormSelect,
  FormSelectOption,
  HelperText,
  HelperTextItem,
  TextInput,
  type TextInputProps,
} from '../pf';
import { FieldErrors } from './form';
import { asSentence } from './sentence';

export interface Option {
  value: string;
  label: string;
}

export interface FieldProps<T = string> {
  /** The API's name of the parameter. */
  name: string;
  label: string;
  value: T;
  onChange: (value: T) => void;
  help?: ReactNode;
  error?: string;
  warning?: string;
  isRequired?: boolean;
}

export const Help = ({
  id,
  variant,
  children,
}: {
  id?: string;
  variant?: 'default' | 'success' | 'warning' | 'error';
  children: ReactNode;
}) => (
  <FormHelperText>
    <HelperText id={id}>
      <HelperTextItem variant={variant} screenReaderText="">
        {children}
      </HelperTextItem>
    </HelperText>
  </FormHelperText>
);

/** The props that tie a control to its label, and the help or error to show below it. */
export function useField<T>({ name, label, help, error, warning, isRequired }: FieldProps<T>) {
  const id = useId();
  const problem = use(FieldErrors)[name] ?? error;
  const text = problem ?? (warning || help);
  const variant = warning ? 'warning' : 'default';
  return {
    group: { label, isRequired, fieldId: id },
    control: {
      id,
      name,
      isRequired,
      validated: problem ? 'error' : 'default',
      'aria-describedby': text ? `${id}-help` : undefined,
    } as const,
    note: text && (
      <Help id={`${id}-help`} variant={problem ? 'error' : variant}>
        {asSentence(text)}
      </Help>
    ),
  };
}

type InputProps = Pick<
  TextInputProps,
  'type' | 'autoComplete' | 'autoFocus' | 'inputMode' | 'placeholder' | 'list'
>;

export function TextField(props: FieldProps & InputProps & { children?: ReactNode }) {
  const {
    value,
    onChange,
    children,
    type,
    autoComplete = 'off',
    autoFocus,
    inputMode,
    placeholder,
    list,
  } = props;
  const { group, control, note } = useField(props);
  return (
    <FormGroup {...group}>
      <TextInput
        {...control}
        {...{ value, type, autoComplete, autoFocus, inputMode, placeholder, list }}
        autoCapitalize="off"
        spellCheck={false}
        onChange={(_, text) => onChange(text)}
      />
      {note}
      {children}
    </FormGroup>
  );
}

export function SelectField(props: FieldProps & { options: Option[] }) {
  const { group, control, note } = useField(props);
  return (
    <FormGroup {...group}>
      <FormSelect {...control} value={props.value} onChange={(_, value) => props.onChange(value)}>
        {props.options.map((option) => (
          <FormSelectOption key={option.value} {...option} />
        ))}
      </FormSelect>
      {note}
    </FormGroup>
  );
}

export function Checkboxes(props: FieldProps<string[]> & { options: Option[] }) {
  const { options, value: chosen, onChange } = props;
  const { group, control, note } = useField(props);
  return (
    <FormGroup {...group} role="group">
      <div className="inline">
        {options.map(({ value, label }) => (
          <Checkbox
            key={value}
            id={`${control.id}-${value}`}
            label={label}
            isChecked={chosen.includes(value)}
            onChange={(_, isOn) =>
              onChange(isOn ? [...chosen, value] : chosen.filter((other) => other !== value))
            }
          />
        ))}
      </div>
      {note}
    </FormGroup>
  );
}
