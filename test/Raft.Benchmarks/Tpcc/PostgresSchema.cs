namespace Raft.Benchmarks.Tpcc;

/// <summary>The <see cref="Wholesaler"/> in PostgreSQL. Each request is one call of the function with its name.</summary>
internal static class PostgresSchema
{
    public const string Script = """
        create table item (i_id int primary key, i_im_id int, i_name text, i_price numeric, i_data text);
        create table warehouse (w_id int primary key, w_name text, w_address text, w_tax numeric, w_ytd numeric)
            with (fillfactor = 10);
        create table district (
            d_w_id int, d_id int, d_name text, d_address text, d_tax numeric, d_ytd numeric, d_next_o_id int,
            primary key (d_w_id, d_id)) with (fillfactor = 10);
        create table customer (
            c_w_id int, c_d_id int, c_id int, c_first text collate "C", c_last text collate "C", c_address text, c_phone text,
            c_since timestamptz, c_bad_credit bool, c_credit_lim numeric, c_discount numeric, c_balance numeric, c_ytd numeric,
            c_payment_cnt int, c_delivery_cnt int, c_data text, primary key (c_w_id, c_d_id, c_id)) with (fillfactor = 80);
        create table stock (
            s_w_id int, s_i_id int, s_quantity int, s_dist text[], s_ytd int, s_order_cnt int, s_remote_cnt int, s_data text,
            primary key (s_w_id, s_i_id)) with (fillfactor = 80);
        create table orders (
            o_w_id int, o_d_id int, o_id int, o_c_id int, o_entry_d timestamptz, o_carrier_id int, o_ol_cnt int,
            o_all_local bool, primary key (o_w_id, o_d_id, o_id)) with (fillfactor = 90);
        create table new_order (no_w_id int, no_d_id int, no_o_id int, primary key (no_w_id, no_d_id, no_o_id));
        create table order_line (
            ol_w_id int, ol_d_id int, ol_o_id int, ol_number int, ol_i_id int, ol_supply_w_id int, ol_delivery_d timestamptz,
            ol_quantity int, ol_amount numeric, ol_dist_info text, primary key (ol_w_id, ol_d_id, ol_o_id, ol_number))
            with (fillfactor = 80);
        create table history (
            h_w_id int, h_d_id int, h_c_w_id int, h_c_d_id int, h_c_id int, h_date timestamptz, h_amount numeric, h_data text);
        create index on customer (c_w_id, c_d_id, c_last, c_first);
        create index on orders (o_w_id, o_d_id, o_c_id, o_id);

        create function SelectCustomer(w int, d int, c int, surname text) returns int stable language plpgsql as $$
        declare namesakes int[];
        begin
            if surname = '' then return c; end if;
            namesakes := array(select c_id from customer where (c_w_id, c_d_id, c_last) = (w, d, surname) order by c_first);
            return namesakes[(cardinality(namesakes) + 1) / 2];
        end $$;

        create function NewOrder(w int, d int, c int, items int[], suppliers int[], quantities int[])
        returns numeric language plpgsql as $$
        declare o int; tax numeric; price numeric; quantity int; dist text; net numeric := 0;
        begin
            update district set d_next_o_id = d_next_o_id + 1 where (d_w_id, d_id) = (w, d)
                returning d_next_o_id - 1, d_tax into o, tax;
            insert into orders values (w, d, o, c, now(), null, cardinality(items), w = all (suppliers));
            insert into new_order values (w, d, o);
            for n in 1..cardinality(items) loop
                quantity := quantities[n];
                select i_price into strict price from item where i_id = items[n];
                update stock set s_quantity = s_quantity - quantity + 91 * (s_quantity < quantity + 10)::int,
                    s_ytd = s_ytd + quantity, s_order_cnt = s_order_cnt + 1, s_remote_cnt = s_remote_cnt + (s_w_id <> w)::int
                    where (s_w_id, s_i_id) = (suppliers[n], items[n]) returning s_dist[d] into dist;
                insert into order_line values (w, d, o, n, items[n], suppliers[n], null, quantity, price * quantity, dist);
                net := net + price * quantity;
            end loop;
            return (select o + net * (1 - c_discount) * (1 + w_tax + tax) from customer, warehouse
                where (w_id, c_w_id, c_d_id, c_id) = (w, w, d, c));
        end $$;

        create function Payment(w int, d int, home_w int, home_d int, c int, surname text, amount numeric)
        returns numeric language plpgsql as $$
        declare balance numeric; note text;
        begin
            c := SelectCustomer(home_w, home_d, c, surname);
            update customer set c_balance = c_balance - amount, c_ytd = c_ytd + amount, c_payment_cnt = c_payment_cnt + 1,
                c_data = case when c_bad_credit then left(concat_ws(' ', c, amount, c_data), 500) else c_data end
                where (c_w_id, c_d_id, c_id) = (home_w, home_d, c) returning c_balance into balance;
            -- In this order, the most contended lock is held for the shortest time.
            update district set d_ytd = d_ytd + amount where (d_w_id, d_id) = (w, d) returning d_name into note;
            update warehouse set w_ytd = w_ytd + amount where w_id = w returning w_name || ' ' || note into note;
            insert into history values (w, d, home_w, home_d, c, now(), amount, note);
            return c + balance;
        end $$;

        create function Delivery(w int, carrier int) returns numeric language plpgsql as $$
        declare o int; c int; due numeric; total numeric := 0;
        begin
            for d in 1..10 loop
                delete from new_order where (no_w_id, no_d_id) = (w, d) and no_o_id = (
                    select no_o_id from new_order where (no_w_id, no_d_id) = (w, d) order by no_o_id limit 1 for update)
                    returning no_o_id into o;
                continue when not found;
                update orders set o_carrier_id = carrier where (o_w_id, o_d_id, o_id) = (w, d, o) returning o_c_id into c;
                with delivered as (
                    update order_line set ol_delivery_d = now() where (ol_w_id, ol_d_id, ol_o_id) = (w, d, o) returning ol_amount)
                select sum(ol_amount) into due from delivered;
                update customer set c_balance = c_balance + due, c_delivery_cnt = c_delivery_cnt + 1
                    where (c_w_id, c_d_id, c_id) = (w, d, c);
                total := total + due;
            end loop;
            return total;
        end $$;

        create function OrderStatus(w int, d int, c int, surname text) returns numeric stable language plpgsql as $$
        declare o int; lines int;
        begin
            c := SelectCustomer(w, d, c, surname);
            select o_id, o_ol_cnt into o, lines from orders where (o_w_id, o_d_id, o_c_id) = (w, d, c) order by o_id desc limit 1;
            return lines + (select c_balance from customer where (c_w_id, c_d_id, c_id) = (w, d, c))
                + (select sum(ol_amount) from order_line where (ol_w_id, ol_d_id, ol_o_id) = (w, d, o));
        end $$;

        create function StockLevel(w int, d int, threshold int) returns numeric stable language plpgsql as $$
        declare o int;
        begin
            select d_next_o_id into o from district where (d_w_id, d_id) = (w, d);
            return (select count(*) from stock where s_w_id = w and s_quantity < threshold and s_i_id = any (array(
                select ol_i_id from order_line where (ol_w_id, ol_d_id) = (w, d) and ol_o_id between o - 20 and o - 1)));
        end $$;

        create function SumUndelivered() returns numeric stable language sql as $$
            select sum(ol_amount) from order_line where ol_delivery_d is null $$;

        create function GetPrice(i int) returns numeric stable language plpgsql as $$
        begin
            return (select i_price from item where i_id = i);
        end $$;

        create function CountViolations(w int) returns numeric stable language sql as $$
            select (sum(d_ytd) <> (select w_ytd from warehouse where w_id = w))::int + count(*) filter (
                where last_order <> d_next_o_id - 1 or last_new <> last_order or gaps <> 0 or ordered <> stored)
            from district,
                lateral (select max(o_id) as last_order, sum(o_ol_cnt) as ordered
                    from orders where (o_w_id, o_d_id) = (w, d_id)) o,
                lateral (select max(no_o_id) as last_new, max(no_o_id) - min(no_o_id) + 1 - count(*) as gaps
                    from new_order where (no_w_id, no_d_id) = (w, d_id)) n,
                lateral (select count(*) as stored from order_line where (ol_w_id, ol_d_id) = (w, d_id)) l
            where d_w_id = w $$
        """;
}
