import { type ReactNode, useId, useState } from 'react';
import { useChange } from '../api';
import { word } from '../i18n/words';
import { Button, Modal, ModalBody, ModalHeader } from '../pf';
import { ActionButton } from './actions';
import { TextField } from './field';
import { ApiForm } from './form';
import { SameAs } from './same-as';

/** A result of `run` that leaves the dialog open, because the user has to read something first. */
export const STAY_OPEN = Symbol('stay open');

interface Props {
  title: string;
  /** The button's label: the verb and the thing. */
  verb: string;
  run: () => Promise<unknown>;
  onClose: () => void;
  /** It cannot be undone: Cancel has the focus. */
  danger?: boolean;
  /** Data is destroyed: this name must be typed. */
  typeToConfirm?: string;
  obstacle?: string;
  command?: string[];
  children?: ReactNode;
}

/** Open while it is mounted. Calls `onClose` when `run` succeeds; otherwise shows the error. */
export function Dialog({
  title,
  verb,
  run,
  onClose,
  danger,
  typeToConfirm,
  obstacle,
  command,
  children,
}: Props) {
  const id = useId();
  const [typed, setTyped] = useState('');
  const change = useChange(run);
  const prompt = word('typeToConfirm', { name: typeToConfirm });
  const reason = obstacle ?? (typeToConfirm && typed !== typeToConfirm ? prompt : undefined);
  const isDangerous = danger || !!typeToConfirm;

  function submit() {
    if (!reason && !change.isPending)
      change.mutate(undefined, { onSuccess: (result) => result !== STAY_OPEN && onClose() });
  }

  return (
    <Modal
      isOpen
      variant="small"
      aria-labelledby={id}
      onEscapePress={() => onClose()}
      elementToFocus={danger && !typeToConfirm ? '#dialog-cancel' : undefined}
    >
      <ModalHeader title={title} labelId={id} titleIconVariant={isDangerous ? 'warning' : undefined} />
      <ModalBody className="dialog">
        <ApiForm
          id={`${id}-form`}
          error={change.error}
          onSubmit={submit}
          onEdit={() => change.isError && change.reset()}
        >
          {children}
          {typeToConfirm && (
            <TextField name="confirmation" label={prompt} value={typed} onChange={setTyped} />
          )}
        </ApiForm>
        <div className="ways">
          <ActionButton
            type="submit"
            form={`${id}-form`}
            variant={isDangerous ? 'danger' : 'primary'}
            obstacle={reason}
            isLoading={change.isPending || undefined}
          >
            {verb}
          </ActionButton>
          <Button id="dialog-cancel" variant="link" onClick={() => onClose()}>
            {word(change.isPending ? 'close' : 'cancel')}
          </Button>
        </div>
        {command && <SameAs words={command} />}
      </ModalBody>
    </Modal>
  );
}
