import { word } from '../i18n/words';
import { Button, Modal, ModalBody, ModalFooter, ModalHeader } from '../pf';
import { t } from './texts';

const KEYS = [
  ['/', 'findHint'],
  ['?', 'keys'],
  ['Esc', 'keyClose'],
  ['Enter', 'keyOpen'],
  ['Space', 'keyDetails'],
  ['← ↑ ↓ →', 'keyMove'],
  ['n', 'keyNext'],
] as const;

export const Keys = ({ onClose }: { onClose: () => void }) => (
  <Modal isOpen variant="small" aria-labelledby="keys" onEscapePress={onClose}>
    <ModalHeader title={t('keys')} labelId="keys" />
    <ModalBody>
      <dl className="facts">
        {KEYS.map(([key, text]) => (
          <div key={key}>
            <dt>
              <kbd>{key}</kbd>
            </dt>
            <dd>{t(text)}</dd>
          </div>
        ))}
      </dl>
    </ModalBody>
    <ModalFooter>
      <Button variant="secondary" onClick={onClose}>
        {word('close')}
      </Button>
    </ModalFooter>
  </Modal>
);
