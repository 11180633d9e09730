using System.Reflection;
using Raft.Actors.Protocol.Payloads;
using Raft.Tests.Actors.Serialization.Json.Generated;
using Raft.Tests.Actors.StateMachine.Verifying;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Serialization.Json;

/// <summary>
/// Sends values of random types as commands and stores them as states. The generator knows which values it has spoiled, and
/// <see cref="Behavior"/> compares without any of the library's code.
/// </summary>
[Trait("Category", TestSeed.Category)]
public sealed class GeneratedTypesTests(ITestOutputHelper output)
{
    private const int ValuesPerType = 3;

    private static readonly int Types =
        int.TryParse(Environment.GetEnvironmentVariable("RAFT_TEST_TYPES"), out var types) ? types : 60;

    private readonly SortedDictionary<string, int> _counts = new(StringComparer.Ordinal);
    private readonly List<string> _failures = [];

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Value_of_a_random_type_is_read_back_equal_or_refused_and_no_sound_one_is_refused() => Run(Types);

    [Fact]
    public void Numbers_that_are_not_finite_are_kept_in_a_nullable_collection()
    {
        var readings = new Readings([double.NaN], [float.NegativeInfinity, null], [[double.NaN]], new([double.NaN]), default);

        Assert.Equal(Behavior.Of(readings), Behavior.Of(Restore(readings)));
    }

    private static object Restore<T>(T state)
        where T : notnull
    {
        var restored = default(T);
        CanonicalHash.Restore(JsonSnapshot.Of(state), JsonSnapshot.Restore<T>(read => restored = read));
        var hasSameHash = CanonicalHash.Of(JsonSnapshot.Of(state)) == CanonicalHash.Of(JsonSnapshot.Of(restored!));
        Assert.True(hasSameHash, $"the hash of a {typeof(T)} changed:\n{Behavior.Of(state)}\n{Behavior.Of(restored)}");
        return restored!;
    }

    private void Run(int types)
    {
        var random = new Random(TestSeed.Value);
        var seen = new HashSet<Type>();
        while (seen.Count < types)
        {
            var generator = TypeGenerator.NextRoot(random);
            if (seen.Add(generator.Type))
            {
                Check(generator, random);
            }
        }

        output.WriteLine(string.Join('\n', _counts.Select(static count => $"{count.Key}: {count.Value}")));
        var shortest = _failures.OrderBy(static failure => failure.Length).Take(8);
        Assert.True(_failures.Count == 0, $"{_failures.Count} failures, such as:\n{string.Join('\n', shortest)}");
        Assert.True(_counts["state, sound, equal"] > types, "too few sound values were generated");
        Assert.True(_counts["command, spoiled, refused"] > types / 20, "too few spoiled values were generated");
    }

    private void Check(Generator generator, Random random)
    {
        var codec = new PayloadCodec([generator.Type]);
        var definition = new Func<int, object>(Restore).Method.GetGenericMethodDefinition();
        var restore = MethodInvoker.Create(definition.MakeGenericMethod(generator.Type));
        for (var i = 0; i < ValuesPerType; i++)
        {
            var source = new ValueSource(random);
            var value = generator.Next(source)!;
            var isSpoiledCommand = source.IsSpoiled || source.HasNullInNonNullable;
            Judge<PayloadException>("command", value, isSpoiledCommand, () => codec.Decode(codec.EncodeReadable(value).Payload));
            Judge<NotSupportedException>("state", value, source.IsSpoiled, () => restore.Invoke(null, value));
        }
    }

    private void Judge<TRefusal>(string use, object value, bool isSpoiled, Func<object?> roundTrip)
        where TRefusal : Exception
    {
        var before = Behavior.Of(value);
        string outcome;
        string? detail;
        try
        {
            detail = Behavior.Of(roundTrip());
            outcome = detail == before ? "equal" : "changed";
        }
        catch (TRefusal refusal)
        {
            detail = refusal.Message;
            outcome = "refused";
        }

        var verdict = $"{use}, {(isSpoiled ? "spoiled" : "sound")}, {outcome}";
        _counts[verdict] = _counts.GetValueOrDefault(verdict) + 1;
        if (outcome == "changed" || (outcome == "refused" && !isSpoiled))
        {
            _failures.Add($"{verdict}: {value.GetType()}\n  {before}\n  {detail}");
        }
    }

    private sealed record Readings(
        ImmutableArray<double>? Doubles,
        ImmutableArray<float?>? Floats,
        ImmutableArray<List<double>>? Lists,
        ReadOnlyMemory<double>? Memory,
        ImmutableArray<double> Unset);
}
