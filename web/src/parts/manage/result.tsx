import type { ReactNode } from 'react';
import { word } from '../../i18n/words';
import { Button, Modal, ModalBody, ModalHeader } from '../../pf';
import { openDialog } from '../dialog-host';
import { CopyButton } from '../same-as';

/** A dialog that is only read. */
export const showResult = (title: string, content: ReactNode) =>
  openDialog((onClose) => (
    <Modal isOpen variant="small" aria-labelledby="result" onEscapePress={onClose}>
      <ModalHeader title={title} labelId="result" />
      <ModalBody className="dialog">
        {content}
        <div className="ways">
          <Button variant="secondary" onClick={onClose}>
            {word('close')}
          </Button>
        </div>
      </ModalBody>
    </Modal>
  ));

export const showSecret = (title: string, help: string, secret: string) =>
  showResult(
    title,
    <>
      <p>{help}</p>
      <div className="secret">
        <code>{secret}</code>
        <CopyButton text={secret} />
      </div>
    </>,
  );
