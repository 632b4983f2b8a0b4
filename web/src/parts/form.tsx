import { createContext, type ReactNode, useLayoutEffect, useRef, useState } from 'react';
import type { ApiError } from '../api';
import { Form } from '../pf';
import { ErrorNote } from './feedback';

/** The server's objections, by the name of the parameter. */
export const FieldErrors = createContext<Record<string, string>>({});

interface Props {
  id?: string;
  error: ApiError | null;
  /** Objections found while the user types; they do not move the focus. */
  objections?: Record<string, string>;
  onSubmit: () => void;
  onEdit?: () => void;
  children: ReactNode;
}

/** Shows an error under its field, which gets the focus, or else at the end of the form. */
export function ApiForm({ id, error, objections, onSubmit, onEdit, children }: Props) {
  const form = useRef<HTMLFormElement>(null);
  const [isAtField, setAtField] = useState(false);
  useLayoutEffect(() => {
    if (!error) return;
    const field = form.current?.querySelector<HTMLElement>('[aria-invalid=true]');
    setAtField(!!field && Object.keys(error.fields).length > 0);
    if (field) field.focus();
    else form.current?.lastElementChild?.scrollIntoView({ block: 'center' });
  }, [error]);

  return (
    <Form
      id={id}
      ref={form}
      noValidate={false}
      onChange={onEdit}
      onSubmit={(event) => {
        event.preventDefault();
        // React passes the event from a dialog's form to the form that opened it.
        event.stopPropagation();
        onSubmit();
      }}
    >
      <FieldErrors value={{ ...objections, ...error?.fields }}>{children}</FieldErrors>
      {!isAtField && <ErrorNote error={error} />}
    </Form>
  );
}
