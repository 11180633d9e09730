using Raft.TestKit;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.TestKit;

/// <summary>Tests the kits with typed state machines, whose handlers may be random and may throw.</summary>
public sealed class TypedKitTests : IDisposable
{
    private const string WrongIndex = "the index luck does not list the row";

    private readonly string _file = Path.GetTempFileName();

    public TypedKitTests() => File.Delete(_file);

    public void Dispose() => File.Delete(_file);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Simulation_accepts_random_and_throwing_handlers()
    {
        var result = new RaftSimulation(static () => new Raffle()) { Queries = [new CountTickets()] }.Run(1, AnyDraw);

        Assert.InRange(result.FailedCommands, 5, result.Responses);
        Assert.NotEqual(0, result.Restores);
    }

    [Fact]
    public void Test_group_accepts_random_and_throwing_handlers()
    {
        var group = new RaftTestGroup(3, static () => new Raffle());
        group.Apply(new Draw(1));
        var failure = Assert.Throws<RaftRequestException>(() => group.Apply(new Draw(0)));
        group.Restart(group.Leader);
        group.WaitForAgreement();

        Assert.IsType<CommandFailed>(failure.Failure);
        Assert.Equal(1, group.Read(new CountTickets()));
    }

    [Fact]
    public void Index_that_depends_on_more_than_its_row_is_reported_by_each_kit()
    {
        Assert.Contains(WrongIndex, FailureOf(() => new RaftSimulation(Create).Run(1, AnyDraw)));
        Assert.Contains(WrongIndex, FailureOf(() => new RaftTestGroup(1, Create).Apply(new Draw(1))));

        static Raffle Create() => new(hasRandomIndex: true);
    }

    [Fact]
    public void Determinism_check_refuses_a_typed_state_machine_and_names_the_other_kits()
    {
        var refusal = Assert.Throws<NotSupportedException>(() => new StateMachineCheck(static () => new Raffle()).Run(AnyDraw));

        Assert.Contains("RaftSimulation", refusal.Message);
    }

    [Fact]
    public void Release_with_a_new_property_or_a_migration_reads_the_recorded_state()
    {
        ReadState(new Raffle());
        var recorded = File.ReadAllText(_file);

        ReadState(new Release<int, OwnedTicket>());
        ReadState(new MigratingRelease());

        Assert.Equal(recorded, File.ReadAllText(_file));
    }

    [Fact]
    public void Release_that_cannot_read_a_row_a_timer_or_a_message_is_reported()
    {
        ReadState(new Raffle());

        Assert.Contains("RenamedTicket.Code", FailureOf(() => ReadState(new Release<int, RenamedTicket>())));
        Assert.Contains("a row of State cannot be read", FailureOf(() => ReadState(new Release<int, RetypedTicket>())));
        Assert.Contains("'key' is stored as", FailureOf(() => ReadState(new Release<string, Ticket>())));
        Assert.Contains("a timer cannot be read", FailureOf(() => ReadState(new EmptyRelease())));
        Assert.Contains("the table State is missing", FailureOf(() => ReadState(new EmptyRelease())));
        Assert.Contains("a message", FailureOf(() => new ReleaseCheck(_file).ReadState(() => new Raffle(), [new Draw(1)])));
    }

    [Fact]
    public void Release_that_would_misread_the_rows_is_reported()
    {
        ReadState(new PrizeTable<Prize>());
        ReadState(new PrizeTable<Prize>());

        Assert.Contains("old numbers", FailureOf(() => ReadState(new PrizeTable<RenumberedPrize>())));
        Assert.Contains("initializer", FailureOf(() => ReadState(new PrizeTable<RandomPrize>())));
    }

    [Fact]
    public void Release_that_would_misread_a_state_without_tables_is_reported()
    {
        ReadState(new SinglePrize<Prize>());

        Assert.Contains("old numbers", FailureOf(() => ReadState(new SinglePrize<RenumberedPrize>())));
    }

    [Fact]
    public void Recording_is_refused_if_a_command_never_succeeds()
    {
        var check = new ReleaseCheck(_file) { AddsSamples = true };

        Assert.Contains("Draw failed", FailureOf(() => check.ReadState(static () => new Raffle(), [new Draw(0)])));
        Assert.False(File.Exists(_file));
    }

    private static Draw AnyDraw(Random random) => new(random.Next(5));

    private static string FailureOf(Action action) => Assert.Throws<StateMachineCheckException>(action).Message;

    private void ReadState(TypedStateMachine machine) =>
        new ReleaseCheck(_file) { AddsSamples = true }.ReadState(() => machine, [new Draw(0), new Draw(1)], typeof(Ticket));

    public sealed record Draw(int Number) : IRaftCommand<Ticket>;

    public sealed record Expire(int Number) : IRaftCommand;

    public sealed record CountTickets : IRaftQuery<int>;

    public sealed record Ticket(Guid Code);

    public sealed record OwnedTicket(Guid Code, string? Owner = null);

    public sealed record RenamedTicket(Guid Secret);

    public sealed record RetypedTicket(int Code);

    public enum Medal
    {
        Gold,
        Silver,
    }

    public enum RenumberedMedal
    {
        Platinum,
        Gold,
        Silver,
    }

    public record Prize
    {
        public Medal Medal { get; set; }
    }

    public sealed record RandomPrize : Prize
    {
        public Guid Code { get; set; } = Guid.NewGuid();
    }

    public sealed record RenumberedPrize
    {
        public RenumberedMedal Medal { get; set; }
    }

    private sealed class PrizeTable<TPrize> : TypedStateMachine<Table<int, TPrize>>
        where TPrize : class, new()
    {
        public PrizeTable() => Command<Draw, Ticket>(draw =>
        {
            State[draw.Number] = new TPrize();
            return new Ticket(Guid.Empty);
        });
    }

    public sealed class Shelf<TPrize>
    {
        public TPrize? Prize { get; set; }
    }

    private sealed class SinglePrize<TPrize> : TypedStateMachine<Shelf<TPrize>>
        where TPrize : class, new()
    {
        public SinglePrize() => Command<Draw, Ticket>(_ =>
        {
            State.Prize = new TPrize();
            return new Ticket(Guid.Empty);
        });
    }

    private class Release<TKey, TRow> : TypedStateMachine<Table<TKey, TRow>>
        where TKey : notnull
        where TRow : notnull
    {
        public Release() => Command<Expire>(_ => State.Clear());
    }

    private sealed class Raffle : Release<int, Ticket>
    {
        public Raffle(bool hasRandomIndex = false)
        {
            Index(static tickets => tickets, "luck", ticket => hasRandomIndex ? Guid.NewGuid() : ticket.Code);
            Query<CountTickets, int>(_ => State.Count);
            Command<Draw, Ticket>((draw, context) =>
            {
                State[draw.Number] = new Ticket(Guid.NewGuid());
                context.Schedule($"{draw.Number}", TimeSpan.FromHours(1), new Expire(draw.Number));
                context.Send(State[draw.Number]);
                ArgumentOutOfRangeException.ThrowIfZero(draw.Number);
                return State[draw.Number];
            });
        }
    }

    private sealed class MigratingRelease : Release<int, RenamedTicket>
    {
        public MigratingRelease() =>
            Migrate(tickets => tickets, 1, (Ticket old) => new RenamedTicket(old.Code), ticket => new Ticket(ticket.Secret));
    }

    private sealed class EmptyRelease : TypedStateMachine<int>
    {
        public EmptyRelease() => Query<CountTickets, int>(_ => State);
    }
}
