using Raft.TestKit;

namespace Raft.Tests.TestKit;

/// <summary>Simulates successive releases of an application with different types that share a payload name.</summary>
public sealed class ReleaseCheckTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public ReleaseCheckTests() => File.Delete(_file);

    public enum Size
    {
        Small,
        Large,
    }

    public enum Moved
    {
        Tiny,
        Small,
        Large,
    }

    public void Dispose() => File.Delete(_file);

    [Fact]
    public void First_run_writes_all_samples_and_later_runs_append_only_new_shapes()
    {
        Check(new Reserve("nail", 2, Size.Large), new Reserved(98));
        var first = File.ReadAllLines(_file);
        Assert.Contains("""Shop.Reserve {"Item":"nail","Count":2,"Size":1}""", first);
        Check(new Reserve("screw", 5, Size.Small), new Reserved(0));
        Assert.Equal(first, File.ReadAllLines(_file));

        Check(new Later("nail", 2, Size.Large, "ann"), new Reserved(98));
        var second = File.ReadAllLines(_file);
        Assert.Equal(first, second[..first.Length]);
        Assert.Equal(
            """Shop.Reserve {"Item":"nail","Count":2,"Size":1,"Customer":"ann"}""", Assert.Single(second[first.Length..]));
        Check(new Later("nail", 2, Size.Large, "ann"), new Reserved(98));
    }

    [Fact]
    public void Breaking_payload_change_is_reported_with_a_remedy()
    {
        Check(new Reserve("nail", 2, Size.Large), new Reserved(98));
        Assert.Contains("'Renamed.Count' holds data", FailureOf(new Renamed("nail", 2, Size.Large), new Reserved(98)));
        Assert.Contains("[PayloadName(", FailureOf(new Renamed("nail", 2, Size.Large), new Reserved(98)));
        Assert.Contains("Shop.Reserve.Item does not match its type", FailureOf(new Retyped(1, 2), new Reserved(98)));
        Assert.Contains("'Shop.Reserved' is not listed", FailureOf(new Reserve("nail", 2, Size.Large)));
        Assert.Contains(
            "Shop.Reserve.Address is null", FailureOf(new Stricter("nail", 2, Size.Large, new Address("x")), new Reserved(98)));
        Check(new Reduced("nail", Size.Large), new Reserved(98));
    }

    [Fact]
    public void Renumbered_enum_member_is_reported()
    {
        File.WriteAllText(_file, $$"""enum {{typeof(Moved).FullName}} {"Small":0,"Large":1}""");
        Assert.Contains("Moved.Small changed from 0 to 1", FailureOf(new Sized(Moved.Tiny)));
    }

    [Fact]
    public void Changing_DateTime_to_DateTimeOffset_is_compatible()
    {
        Check(new Sold(new DateTime(2026, 12, 22, 9, 0, 0, DateTimeKind.Utc)));
        Check(new SoldSomewhere(new DateTimeOffset(2026, 12, 22, 9, 0, 0, TimeSpan.Zero)));
    }

    [Fact]
    public void New_sample_is_an_error_when_adding_samples_is_disabled()
    {
        var failure = Assert.Throws<StateMachineCheckException>(
            () => new ReleaseCheck(_file) { AddsSamples = false }.Run(new Reserved(98)));
        Assert.Contains("commit the file", failure.Message, StringComparison.Ordinal);
        Assert.False(File.Exists(_file));
    }

    private void Check(params object[] samples) => new ReleaseCheck(_file) { AddsSamples = true }.Run(samples);

    private string FailureOf(params object[] samples) => Assert.Throws<StateMachineCheckException>(() => Check(samples)).Message;

    [PayloadName("Shop.Reserve")]
    public sealed record Reserve(string Item, int Count, Size Size);

    [PayloadName("Shop.Reserve")]
    public sealed record Later(string Item, int Count, Size Size, string? Customer = null);

    [PayloadName("Shop.Reserve")]
    public sealed record Renamed(string Item, int Quantity, Size Size);

    [PayloadName("Shop.Reserve")]
    [RemovedProperty("Count")]
    public sealed record Reduced(string Item, Size Size);

    [PayloadName("Shop.Reserve")]
    public sealed record Retyped(int Item, int Count);

    [PayloadName("Shop.Reserve")]
    public sealed record Stricter(string Item, int Count, Size Size, Address Address);

    public sealed record Address(string City);

    [PayloadName("Shop.Reserved")]
    public sealed record Reserved(int Left);

    public sealed record Sized(Moved Size);

    [PayloadName("Shop.Sold")]
    public sealed record Sold(DateTime At);

    [PayloadName("Shop.Sold")]
    public sealed record SoldSomewhere(DateTimeOffset At);
}
