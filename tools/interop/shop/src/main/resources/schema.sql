create table if not exists orders (id varchar primary key, cents int not null);
create table if not exists bookings (id varchar not null, cents int not null);
