import { type ReactNode, useId, useRef, useState } from 'react';
import { useChange } from '../api';
import { word } from '../i18n/words';
import { Button, Modal, ModalBody, ModalHeader } from '../pf';
import { RunningTask } from '../views/tasks/running-task';
import { ActionButton } from './actions';
import { TextField } from './field';
import { ApiForm } from './form';
import { showResult } from './manage/result';
import { type Follow, Outcome, useFollower, Warnings } from './outcome';
import { SameAs } from './same-as';

/** A result of `run` that leaves the dialog open, because the user has to read something first. */
export const STAY_OPEN = Symbol('stay open');

interface Props {
  title: string;
  /** The button's label: the verb and the thing. */
  verb: string;
  /** The dialog follows the task that this returns. Work of several requests passes each answer to `follow`. */
  run: (follow: Follow) => Promise<unknown>;
  /** What to tell about the result. Without that and without new warnings, the dialog just closes. */
  tell?: (result: never) => ReactNode;
  /** Warnings that are known beforehand. They are not repeated afterwards. */
  warnings?: string[];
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
  tell,
  warnings: known = [],
  onClose,
  danger,
  typeToConfirm,
  obstacle,
  command,
  children,
}: Props) {
  const id = useId();
  const [typed, setTyped] = useState('');
  const [ofFailure, setOfFailure] = useState<string[]>([]);
  const { upid, collect } = useFollower();
  const isDismissed = useRef(false);
  const change = useChange(work);
  const prompt = word('typeToConfirm', { name: typeToConfirm });
  const reason = obstacle ?? (typeToConfirm && typed !== typeToConfirm ? prompt : undefined);
  const isDangerous = danger || !!typeToConfirm;

  /** The outcome gets a dialog of its own, because this one goes with the row of a removed volume. */
  async function work() {
    const said = new Set<string>();
    const follow = collect(said);
    const news = () => [...said].filter((text) => !known.includes(text));
    const result = await follow(run(follow)).catch((error: unknown) => {
      setOfFailure(news());
      throw error;
    });
    if (result === STAY_OPEN || isDismissed.current) return result;
    const told = tell?.(result as never);
    if (told || news().length > 0)
      showResult(title.replace(/\?$/, ''), <Outcome warnings={news()}>{told}</Outcome>);
    return result;
  }

  function submit() {
    if (!reason) change.mutate(undefined, { onSuccess: (result) => result !== STAY_OPEN && onClose() });
  }

  function dismiss() {
    isDismissed.current = true;
    onClose();
  }

  return (
    <Modal
      isOpen
      variant="small"
      aria-labelledby={id}
      onEscapePress={dismiss}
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
          <Warnings of={change.isError ? [...known, ...ofFailure] : known} />
          {upid && <RunningTask upid={upid} onLeave={dismiss} />}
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
          <Button id="dialog-cancel" variant="link" onClick={dismiss}>
            {word(change.isPending ? 'close' : 'cancel')}
          </Button>
        </div>
        {command && <SameAs words={command} />}
      </ModalBody>
    </Modal>
  );
}
