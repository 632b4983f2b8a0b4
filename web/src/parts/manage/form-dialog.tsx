import { type ReactNode, useState } from 'react';
import { ApiError } from '../../api';
import { word } from '../../i18n/words';
import type { Action } from '../actions';
import { Dialog, STAY_OPEN } from '../dialog';
import { openDialog } from '../dialog-host';
import { type Follow, warningsOf } from '../outcome';
import { FieldLabels } from '../sentence';
import { Inputs } from './input';
import {
  changedValues,
  commandWords,
  type Field,
  fieldsInUse,
  initialValues,
  objectionTo,
  sentValues,
  type Values,
  withDeletes,
} from './model';
import { m } from './texts';

export interface FormSpec {
  title: string;
  /** The default is the title, or Save. */
  verb?: string;
  intro?: ReactNode;
  fields?: Field[];
  /** The thing that is edited. Only changes are sent then. */
  current?: object;
  /** Values that follow other fields until the user changes them. */
  suggest?: (values: Values) => Values;
  /** Parameters that are made from local fields. */
  derive?: (values: Values) => Values;
  /** The route takes emptied properties in `delete`. */
  deletes?: boolean;
  /** If the answer names a task, the dialog follows it. */
  run: (params: Values, values: Values) => Promise<unknown>;
  /** What to tell about the result. */
  tell?: (result: never, values: Values) => ReactNode;
  /** The route has a dry run that answers with `warnings`. They are shown first, and the user confirms again. */
  warns?: boolean;
  /** Warnings that follow from the values alone. They are shown while the user types. */
  warnings?: (values: Values) => string[];
  /** The first words after `pvesm`; the fields give the others. */
  command?: string[];
  /** Why these values can't be sent. */
  check?: (values: Values) => string | undefined;
  /** Words a refusal for this form, if the server's advice is for the command line. */
  reword?: (error: ApiError) => string | undefined;
  danger?: boolean;
  typeToConfirm?: string | ((values: Values) => string | undefined);
}

/** The server refuses a wrong confirmation as it does a login: without saying what was wrong. */
function blamePassword(error: unknown, fields: Field[]): never {
  const own = fields.find(({ kind }) => kind === 'own-password');
  const isRefused = error instanceof ApiError && error.status === 401;
  throw own && isRefused ? new ApiError(400, error.message, { [own.name]: m('wrongPassword') }) : error;
}

/** A node of the previous release may lack the dry run. Its warnings then come with the result. */
function unlessUnknown(error: unknown) {
  const isUnknown = error instanceof ApiError && (error.status === 501 || 'dry-run' in error.fields);
  if (!isUnknown) throw error;
}

function throwReworded(error: unknown, reword: FormSpec['reword']): never {
  if (!(error instanceof ApiError)) throw error;
  const text = reword?.(error);
  throw text ? new ApiError(error.status, text, {}, error.upid) : error;
}

export function FormDialog(props: FormSpec & { onClose: () => void }) {
  const { title, verb, intro, fields = [], current, derive, deletes, command, check, typeToConfirm } = props;
  const [edits, setEdits] = useState<Values>({});
  const [warned, setWarned] = useState<{ about: string; warnings: string[] }>();
  const initial = initialValues(fields, current);
  const values = { ...initial, ...props.suggest?.({ ...initial, ...edits }), ...edits };
  const used = fieldsInUse(fields, values, !!current);
  const paramsOf = (from: Values) => ({ ...sentValues(used, from), ...derive?.(from) });
  const changes = changedValues(paramsOf(values), current && paramsOf(initial));
  const params = deletes ? withDeletes(changes) : changes;
  const missing = used.find(({ name, isRequired }) => isRequired && !values[name]);
  const objection = used.map((field) => objectionTo(field, values[field.name])).find(Boolean);
  const unsendable = missing ? m('missing', { name: missing.label }) : (objection ?? check?.(values));
  const isUnchanged = current && used.every(({ name }) => values[name] === initial[name]);

  const about = JSON.stringify(values);
  const warnings = warned?.about === about ? warned.warnings : [];

  async function hasNewWarnings() {
    if (!props.warns || warnings.length > 0) return false;
    const found = warningsOf(await props.run({ ...params, 'dry-run': '1' }, values).catch(unlessUnknown));
    setWarned({ about, warnings: found });
    return found.length > 0;
  }

  async function run(follow: Follow) {
    if (await hasNewWarnings()) return STAY_OPEN;
    return follow(props.run(params, values).catch((error: unknown) => blamePassword(error, used)));
  }

  return (
    <FieldLabels value={Object.fromEntries(used.map(({ name, label }) => [name, label]))}>
      <Dialog
        {...props}
        verb={warnings.length > 0 ? m('anyway') : (verb ?? (current ? m('save') : title))}
        warnings={[...(props.warnings?.(values) ?? []), ...warnings]}
        typeToConfirm={typeof typeToConfirm === 'function' ? typeToConfirm(values) : typeToConfirm}
        tell={(result) => props.tell?.(result, values)}
        run={(follow) => run(follow).catch((error: unknown) => throwReworded(error, props.reword))}
        obstacle={isUnchanged ? m('unchanged') : unsendable}
        command={command && ['pvesm', ...command, ...commandWords(fields, values, params)]}
      >
        {typeof intro === 'string' ? <p>{intro}</p> : intro}
        {used.length > 0 && (
          <Inputs
            fields={used}
            values={values}
            onChange={(edit) => setEdits((others) => ({ ...others, ...edit }))}
          />
        )}
      </Dialog>
    </FieldLabels>
  );
}

/** A button or menu entry that opens a form. */
export const formAction = (obstacle: string | undefined, spec: FormSpec, label = spec.title): Action => ({
  label: `${label}…`,
  obstacle,
  isDanger: spec.danger || !!spec.typeToConfirm,
  run: () => openDialog((onClose) => <FormDialog {...spec} onClose={onClose} />),
});

export const editAction = (obstacle: string | undefined, name: string, spec: Omit<FormSpec, 'title'>) =>
  formAction(obstacle, { title: m('editNamed', { name }), ...spec }, word('edit'));

export const removeAction = (obstacle: string | undefined, name: string, spec: Omit<FormSpec, 'title'>) =>
  formAction(obstacle, { title: word('removeNamed', { name }), danger: true, ...spec }, word('remove'));
