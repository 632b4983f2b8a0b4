import logo from './logo.svg';

export const Logo = () => (
  <span className="logo">
    <img src={logo} alt="" width={24} height={24} />
    storaged
  </span>
);
