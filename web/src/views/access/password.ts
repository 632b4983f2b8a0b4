import { request, useObstacle, useUser } from '../../api';
import { expireSession } from '../../api/session';
import { type Field, formAction, showResult, type Values } from '../../parts/manage';
import { useOwnPassword } from './queries';
import { t } from './texts';

export const passwordFields = (more: Partial<Field>): Field[] => [
  { name: 'password', label: t('newPassword'), kind: 'password', help: t('passwordHelp'), ...more },
  { name: 'repeated', label: t('repeated'), kind: 'password', isLocal: true, ...more },
];

export const checkRepeated = ({ password, repeated }: Values) =>
  password === repeated ? undefined : t('differ');

export function usePasswordAction() {
  const own = useOwnPassword('confirmation-password');
  const self = useUser();
  const general = useObstacle()({});
  return (userid: string, obstacle = general) =>
    formAction(/@(pam|pve)$/.test(userid) ? obstacle : t('directoryPassword'), {
      title: t('changePassword'),
      intro: t(userid.endsWith('@pam') ? 'pamPassword' : 'pvePassword', { userid }),
      fields: [...own, ...passwordFields({ isRequired: true })],
      check: checkRepeated,
      async run(params) {
        await request('PUT', '/access/password', { userid, ...params });
        if (userid === self) expireSession(t('passwordChanged'));
        else showResult(t('passwordChanged'), t('sessionsEnded'));
      },
    });
}
