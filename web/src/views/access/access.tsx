import { useUser } from '../../api';
import { Head } from '../../parts/head';
import { ActionButtons, TabbedPage } from '../../parts/manage';
import { PageSection } from '../../pf';
import { Factors } from './factors';
import { Groups } from './groups';
import { accessPage, accountPage } from './page';
import { usePasswordAction } from './password';
import { Permissions } from './permissions';
import { Pools } from './pools';
import { Realms } from './realms';
import { Roles } from './roles';
import { t } from './texts';
import { Tokens } from './tokens';
import { Users } from './users';

export const AccessPage = () => (
  <TabbedPage
    title={accessPage.label()}
    address="/access"
    tabs={[
      { name: 'users', label: t('users'), View: Users },
      { name: 'groups', label: t('groups'), View: Groups },
      { name: 'permissions', label: t('permissions'), View: Permissions },
      { name: 'roles', label: t('roles'), View: Roles },
      { name: 'pools', label: t('pools'), View: Pools },
      { name: 'tokens', label: t('tokens'), View: Tokens },
      { name: 'factors', label: t('factors'), View: Factors },
      { name: 'realms', label: t('realms'), View: Realms },
    ]}
  />
);

export function AccountPage() {
  const user = useUser();
  const changePassword = usePasswordAction();
  return (
    <>
      <Head title={accountPage.label()} actions={<ActionButtons of={[changePassword(user)]} />}>
        {user}
      </Head>
      <PageSection>
        <Factors isOwn />
        <Tokens isOwn />
      </PageSection>
    </>
  );
}
