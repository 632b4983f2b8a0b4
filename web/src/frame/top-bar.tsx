import MoonIcon from '@patternfly/react-icons/dist/esm/icons/moon-icon';
import SunIcon from '@patternfly/react-icons/dist/esm/icons/sun-icon';
import UserIcon from '@patternfly/react-icons/dist/esm/icons/user-icon';
import { lazy, Suspense, useState } from 'react';
import { Link } from 'wouter';
import { navigate } from 'wouter/use-browser-location';
import { useCluster, useUser } from '../api';
import { logOut } from '../api/login';
import { language, LANGUAGE_NAMES, LANGUAGES } from '../i18n';
import { Menu } from '../parts/actions';
import { StateText } from '../parts/state';
import {
  Button,
  Divider,
  DropdownItem,
  DropdownList,
  Masthead,
  MastheadBrand,
  MastheadContent,
  MastheadMain,
  MastheadToggle,
  PageToggleButton,
} from '../pf';
import { useStore } from '../store';
import { Find } from './find';
import { Logo } from './logo';
import { menuAddress, USER_MENU } from './pages';
import { chooseLanguage, isDark, toggleTheme } from './preferences';
import { useShortcut } from './shortcut';
import { t } from './texts';

const Keys = lazy(async () => ({ default: (await import('./keys')).Keys }));

function Quorum() {
  const { name, quorate, nodes } = useCluster();
  const online = nodes.filter((node) => node.online).length;
  if (!name) return null;
  return (
    <Link className="quorum" href="/cluster">
      <StateText state={!quorate ? 'failed' : online < nodes.length ? 'warning' : 'ok'}>
        {t(quorate ? 'quorate' : 'inquorate', { name, online, n: nodes.length })}
      </StateText>
    </Link>
  );
}

function UserMenu() {
  const user = useUser();
  const [showsKeys, setShowsKeys] = useState(false);
  useShortcut('?', () => setShowsKeys(true));
  return (
    <>
      <Menu
        toggle={{
          variant: 'plainText',
          className: 'who',
          'aria-label': user,
          icon: <UserIcon />,
          children: user,
        }}
      >
        <DropdownList>
          {LANGUAGES.map((tag) => (
            <DropdownItem
              key={tag}
              lang={tag}
              isSelected={tag === language.get()}
              onClick={() => chooseLanguage(tag)}
            >
              {LANGUAGE_NAMES[tag]}
            </DropdownItem>
          ))}
          <Divider component="li" />
          {USER_MENU.map((page) => (
            <DropdownItem key={page.address} onClick={() => navigate(menuAddress(page))}>
              {page.label?.()}
            </DropdownItem>
          ))}
          <DropdownItem onClick={() => setShowsKeys(true)}>{t('keys')}</DropdownItem>
          <DropdownItem to="/licenses.txt">{t('licences')}</DropdownItem>
          <DropdownItem onClick={() => void logOut()}>{t('logOut')}</DropdownItem>
        </DropdownList>
      </Menu>
      <Suspense>{showsKeys && <Keys onClose={() => setShowsKeys(false)} />}</Suspense>
    </>
  );
}

export function TopBar() {
  const dark = useStore(isDark);
  return (
    <Masthead display={{ default: 'inline' }}>
      <MastheadMain>
        <MastheadToggle>
          <PageToggleButton isHamburgerButton aria-label={t('views')} />
        </MastheadToggle>
        <MastheadBrand>
          <Link href="/storage">
            <Logo />
          </Link>
        </MastheadBrand>
      </MastheadMain>
      <MastheadContent>
        <Find />
        <Quorum />
        <Button
          variant="plain"
          aria-label={t('darkTheme')}
          aria-pressed={dark}
          icon={dark ? <SunIcon /> : <MoonIcon />}
          onClick={toggleTheme}
        />
        <UserMenu />
      </MastheadContent>
    </Masthead>
  );
}
