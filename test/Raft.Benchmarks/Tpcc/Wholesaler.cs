namespace Raft.Benchmarks.Tpcc;

/// <summary>The transactions of TPC-C, clause 2, as an ordinary application. Do not tune it to the library.</summary>
internal sealed class Wholesaler : TypedStateMachine<WholesaleTables>
{
    private const int MaxCustomerData = 500;
    private const int RecentOrders = 20;

    private readonly TableIndex<(int, int, string, string), (int, int, int), Customer> _customersByName;
    private readonly TableIndex<(int, int, int), (int, int, int), Order> _ordersByCustomer;

    public Wholesaler()
    {
        _customersByName = Index(all => all.Customers, "by-name", row => (row.Warehouse, row.District, row.Last, row.First));
        _ordersByCustomer = Index(all => all.Orders, "by-customer", row => (row.Warehouse, row.District, row.Customer));
        Command<Populate, decimal>(Store);
        Command<NewOrder, decimal>(Enter);
        Command<Payment, decimal>(Book);
        Command<Delivery, decimal>(delivery => Enumerable.Range(1, Population.Districts).Sum(id => DeliverOldest(delivery, id)));
        Query<OrderStatus, decimal>(ReadLastOrder);
        Query<StockLevel, decimal>(CountScarceItems);
        Query<SumUndelivered, decimal>(Report);
        Query<GetPrice, decimal>(query => State.Items[query.Item].Price);
        Query<CountViolations, decimal>(query => CheckConditions(query.Warehouse).Count(isMet => !isMet));
    }

    private static decimal SumDues(IEnumerable<Due> dues) => dues.Where(due => due.Delivered is null).Sum(due => due.Amount);

    private decimal Report(SumUndelivered report) => report.Form switch
    {
        ReportForm.Rows => State.Lines.Values.Where(line => line.Delivered is null).Sum(line => line.Amount),
        ReportForm.Record => SumDues(State.Lines.As<Due>().Values),
        _ => State.Lines.As<Due>().AggregateInParallel(part => SumDues(part.Values), decimal.Add),
    };

    private decimal Enter(NewOrder request)
    {
        var (warehouseId, districtId, customerId, items, suppliers, _) = request;
        var district = State.Districts[(warehouseId, districtId)];
        State.Districts[(warehouseId, districtId)] = district with { NextOrder = district.NextOrder + 1 };

        var key = (warehouseId, districtId, district.NextOrder);
        var allLocal = suppliers.All(supplier => supplier == warehouseId);
        State.Orders.Add(key, new Order(warehouseId, districtId, customerId, DateTime.UtcNow, null, items.Length, allLocal));
        State.NewOrders.Add(key, true);

        var net = Enumerable.Range(0, items.Length).Sum(index => EnterLine(request, district.NextOrder, index));
        var discount = State.Customers[(warehouseId, districtId, customerId)].Discount;
        var tax = State.Warehouses[warehouseId].Tax + district.Tax;
        return district.NextOrder + (net * (1 - discount) * (1 + tax));
    }

    private decimal EnterLine(NewOrder request, int order, int index)
    {
        var item = request.Items[index];
        var supplier = request.Suppliers[index];
        var quantity = request.Quantities[index];
        var price = State.Items[item].Price;
        var stock = State.Stock[(supplier, item)];
        State.Stock[(supplier, item)] = stock with
        {
            Quantity = stock.Quantity - quantity + (stock.Quantity < quantity + 10 ? 91 : 0),
            Ytd = stock.Ytd + quantity,
            Orders = stock.Orders + 1,
            Remote = supplier == request.Warehouse ? stock.Remote : stock.Remote + 1,
        };

        var line = new OrderLine(item, supplier, Delivered: null, quantity, price * quantity, stock.Info[request.District - 1]);
        State.Lines.Add((request.Warehouse, request.District, order, index + 1), line);
        return line.Amount;
    }

    private decimal Book(Payment payment)
    {
        var amount = payment.Amount;
        var warehouse = State.Warehouses[payment.Warehouse];
        var district = State.Districts[(payment.Warehouse, payment.District)];
        State.Warehouses[payment.Warehouse] = warehouse with { Ytd = warehouse.Ytd + amount };
        State.Districts[(payment.Warehouse, payment.District)] = district with { Ytd = district.Ytd + amount };

        var key = SelectCustomer(payment.HomeWarehouse, payment.HomeDistrict, payment.Customer, payment.Last);
        var customer = State.Customers[key];
        var data = customer.BadCredit ? $"{key.Id} {amount} {customer.Data}" : customer.Data;
        State.Customers[key] = customer with
        {
            Balance = customer.Balance - amount,
            Ytd = customer.Ytd + amount,
            Payments = customer.Payments + 1,
            Data = data.Length > MaxCustomerData ? data[..MaxCustomerData] : data,
        };

        var note = $"{warehouse.Name} {district.Name}";
        State.History.Add(
            Guid.CreateVersion7(),
            new History(payment.Warehouse, payment.District, key.Warehouse, key.District, key.Id, DateTime.UtcNow, amount, note));
        return key.Id + customer.Balance - amount;
    }

    private decimal DeliverOldest(Delivery delivery, int district)
    {
        var oldest = State.NewOrders.Prefix((delivery.Warehouse, district)).Keys.FirstOrDefault();
        if (!State.NewOrders.Remove(oldest))
        {
            return 0;
        }

        var order = State.Orders[oldest];
        State.Orders[oldest] = order with { Carrier = delivery.Carrier };
        var due = 0m;
        foreach (var (key, line) in State.Lines.Prefix(oldest))
        {
            State.Lines[key] = line with { Delivered = DateTime.UtcNow };
            due += line.Amount;
        }

        var buyer = (order.Warehouse, order.District, order.Customer);
        var customer = State.Customers[buyer];
        State.Customers[buyer] = customer with { Balance = customer.Balance + due, Deliveries = customer.Deliveries + 1 };
        return due;
    }

    private decimal ReadLastOrder(OrderStatus query)
    {
        var customer = SelectCustomer(query.Warehouse, query.District, query.Customer, query.Last);
        var last = _ordersByCustomer[customer].Reverse().First();
        var amount = State.Lines.Prefix(last.Key).Values.Sum(line => line.Amount);
        return State.Customers[customer].Balance + last.Value.Lines + amount;
    }

    private decimal CountScarceItems(StockLevel query)
    {
        var (warehouse, district, threshold) = query;
        var end = State.Districts[(warehouse, district)].NextOrder;
        var recent = State.Lines.From((warehouse, district, end - RecentOrders, 0)).Before((warehouse, district, end, 0));
        var items = recent.Values.Select(line => line.Item).Distinct();
        return items.Count(item => State.Stock[(warehouse, item)].Quantity < threshold);
    }

    private (int Warehouse, int District, int Id) SelectCustomer(int warehouse, int district, int id, string last)
    {
        if (last.Length == 0)
        {
            return (warehouse, district, id);
        }

        var namesakes = _customersByName.Prefix((warehouse, district, last)).Keys.ToList();
        return namesakes[(namesakes.Count - 1) / 2];
    }

    private IEnumerable<bool> CheckConditions(int warehouse)
    {
        var districts = State.Districts.Prefix(warehouse);
        yield return districts.Values.Sum(district => district.Ytd) == State.Warehouses[warehouse].Ytd;
        foreach (var (key, district) in districts)
        {
            var orders = State.Orders.Prefix(key);
            var undelivered = State.NewOrders.Prefix(key).Keys.Select(order => order.Id).ToList();
            yield return orders.Reverse().Keys.First().Id == district.NextOrder - 1;
            yield return undelivered.SequenceEqual(Enumerable.Range(district.NextOrder - undelivered.Count, undelivered.Count));
            yield return orders.Values.Sum(order => order.Lines) == State.Lines.Prefix(key).Keys.Count();
        }
    }

    private decimal Store(Populate batch) => new Population(batch).CreateRows().Count(one => TryAdd(one.Key, one.Row));

    private bool TryAdd(int[] key, object row) => row switch
    {
        Item item => State.Items.TryAdd(key[0], item),
        Warehouse warehouse => State.Warehouses.TryAdd(key[0], warehouse),
        District district => State.Districts.TryAdd((key[0], key[1]), district),
        Stock stock => State.Stock.TryAdd((key[0], key[1]), stock),
        Customer customer => State.Customers.TryAdd((key[0], key[1], key[2]), customer),
        Order order => State.Orders.TryAdd((key[0], key[1], key[2]), order),
        bool isNew => State.NewOrders.TryAdd((key[0], key[1], key[2]), isNew),
        OrderLine line => State.Lines.TryAdd((key[0], key[1], key[2], key[3]), line),
        _ => State.History.TryAdd(Guid.CreateVersion7(), (History)row),
    };
}
