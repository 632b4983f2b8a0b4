import { Modal, ModalBody, ModalHeader } from '../../pf';
import { LoginForm } from './login-form';
import { t } from './texts';

/** Stands over the page, so that what was typed there survives. */
export const LoginAgain = ({ user, cause }: { user: string; cause?: string }) => (
  <Modal
    isOpen
    width="25rem"
    aria-labelledby="login-again"
    elementToFocus="[aria-labelledby=login-again] [autocomplete=current-password]"
  >
    <ModalHeader title={cause ?? t('expired')} labelId="login-again" />
    <ModalBody>
      <LoginForm knownUser={user} />
    </ModalBody>
  </Modal>
);
