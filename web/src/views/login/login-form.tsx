import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { type ApiError, useApi } from '../../api';
import { logIn } from '../../api/login';
import type { Realm } from '../../api/types';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { ErrorNote } from '../../parts/feedback';
import { SelectField, TextField } from '../../parts/field';
import { ApiForm } from '../../parts/form';
import { Button } from '../../pf';
import { secondFactor, userId } from './credentials';
import { t } from './texts';

const BUILT_IN: Realm[] = [
  { realm: 'pam', type: 'pam' },
  { realm: 'pve', type: 'pve' },
];

const realmOption = ({ realm, type, comment = type }: Realm) => ({
  value: realm,
  label: `${type === 'pam' || type === 'pve' ? t(type) : comment} (${realm})`,
});

const useAttempt = (mutationFn: () => Promise<string | undefined>) =>
  useMutation<string | undefined, ApiError>({ mutationFn, gcTime: 0 });

const Submit = ({ attempt, refusal }: { attempt: ReturnType<typeof useAttempt>; refusal: string }) => (
  <>
    <ActionButton type="submit" isBlock size="lg" isLoading={attempt.isPending || undefined}>
      {t('logIn')}
    </ActionButton>
    <ErrorNote error={attempt.error?.status === 401 ? new Error(refusal) : attempt.error} />
  </>
);

function SecondStep({
  user,
  challenge,
  onCancel,
}: {
  user: string;
  challenge: string;
  onCancel: () => void;
}) {
  const [code, setCode] = useState('');
  const attempt = useAttempt(() => logIn(user, secondFactor(code), challenge));
  return (
    <ApiForm error={null} onSubmit={attempt.mutate}>
      <TextField
        name="code"
        label={t('code')}
        help={t('codeHelp')}
        value={code}
        onChange={setCode}
        autoComplete="one-time-code"
        autoFocus
      />
      <Submit attempt={attempt} refusal={t('wrongCode')} />
      <Button variant="link" onClick={onCancel}>
        {word('cancel')}
      </Button>
    </ApiForm>
  );
}

export function LoginForm({ knownUser = '' }: { knownUser?: string }) {
  const realms = useApi<Realm[]>('/access/domains').data ?? BUILT_IN;
  const [name, setName] = useState(knownUser);
  const [password, setPassword] = useState('');
  const [chosen, setChosen] = useState(localStorage.getItem('realm'));
  const preferred = realms.find(({ realm }) => realm === chosen) ?? realms.find((realm) => realm.default);
  const user = userId(
    name.trim(),
    preferred?.realm ?? 'pam',
    realms.map(({ realm }) => realm),
  );
  const realm = user.slice(user.lastIndexOf('@') + 1);
  const attempt = useAttempt(() => {
    localStorage.setItem('realm', realm);
    return logIn(user, password);
  });

  if (attempt.data) return <SecondStep user={user} challenge={attempt.data} onCancel={attempt.reset} />;
  return (
    <ApiForm error={null} onSubmit={attempt.mutate}>
      <TextField
        name="username"
        label={t('user')}
        value={name}
        onChange={setName}
        autoComplete="username"
        autoFocus={!knownUser}
      />
      <TextField
        name="password"
        type="password"
        label={t('password')}
        value={password}
        onChange={setPassword}
        autoComplete="current-password"
      />
      <SelectField
        name="realm"
        label={t('realm')}
        value={realm}
        onChange={setChosen}
        options={realms.map(realmOption)}
      />
      <Submit attempt={attempt} refusal={t('wrong')} />
    </ApiForm>
  );
}
