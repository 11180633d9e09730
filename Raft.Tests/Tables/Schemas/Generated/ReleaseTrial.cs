using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Schemas.Generated;

/// <summary>Deploys the second of two generated releases, rolls it back, and deploys it again. Both write.</summary>
/// <param name="seed">Decides the rows.</param>
/// <param name="older">The first release's record with the properties Key and Row.</param>
/// <param name="newer">That of the second.</param>
/// <param name="edits">Their difference.</param>
internal sealed class ReleaseTrial(int seed, Type older, Type newer, ReleaseEdits edits)
{
    private const int RowsPerRelease = 5;

    private readonly ScriptedGroup _group = new(1, () => Create(older));
    private readonly Random _random = new(seed);

    private interface IRelease
    {
        IEnumerable<(object Key, object Row)> Entries { get; }

        /// <summary>Adds a random row unless its key is taken.</summary>
        void TryAdd(ReleaseValues values);

        void RewriteAll();
    }

    /// <summary>Returns whether the second release was accepted. It throws if a value was not kept.</summary>
    public bool Run()
    {
        AddRows(mustFitOlder: false);
        var original = Read(omitted: []);
        var shared = Read(edits.Unshared);
        if (Deploy(newer) is { } refusal)
        {
            Assert.False(edits.AreListed, $"a listed change was refused: {refusal}");
            RequireDeployed(older);
            RequireRows("a refused release", original, omitted: []);
            return false;
        }

        RequireRows("the deploy", shared, edits.Unshared);
        var upgraded = Read(omitted: []);
        _group.Do(static (IRelease release) => release.RewriteAll());
        RequireRows("a write", upgraded, omitted: []);
        AddRows(mustFitOlder: true);
        upgraded = Read(omitted: []);
        shared = Read(edits.Unshared);

        RequireDeployed(older);
        RequireRows("the rollback", shared, edits.Unshared);
        _group.Do(static (IRelease release) => release.RewriteAll());

        RequireDeployed(newer);
        RequireRows("a write after the rollback", upgraded, omitted: []);
        return true;
    }

    private static TypedStateMachine Create(Type entry)
    {
        Type[] types = [entry.GetProperty("Key")!.PropertyType, entry.GetProperty("Row")!.PropertyType];
        return (TypedStateMachine)Activator.CreateInstance(typeof(Release<,>).MakeGenericType(types))!;
    }

    private string? Deploy(Type entry)
    {
        _group.Deploy(() => Create(entry));
        _group.Advance(seconds: 5);
        return _group.Status.ReleaseConflict;
    }

    private void RequireDeployed(Type entry)
    {
        var refusal = Deploy(entry);
        Assert.True(refusal is null, $"the way back was refused: {refusal}");
    }

    private void AddRows(bool mustFitOlder) => _group.Do((IRelease release) =>
    {
        for (var i = 0; i < RowsPerRelease; i++)
        {
            release.TryAdd(new ReleaseValues(_random, edits.Unshared, mustFitOlder));
        }
    });

    private string Read(HashSet<string> omitted) =>
        _group.Get((IRelease release) => ReleaseValues.Render(release.Entries, omitted));

    private void RequireRows(string step, string expected, HashSet<string> omitted)
    {
        var actual = Read(omitted);
        var start = Math.Max(0, expected.AsSpan().CommonPrefixLength(actual) - 40);
        Assert.True(expected == actual, $"{step} changed a value: {Excerpt(expected)} became {Excerpt(actual)}");

        string Excerpt(string text) => text[start..Math.Min(text.Length, start + 80)];
    }

    private sealed record Counted<TRow>(TRow Row, int Writes);

    private sealed class Release<TKey, TRow> : Scripted<Table<TKey, Counted<TRow>>>, IRelease
        where TKey : notnull
        where TRow : notnull
    {
        public IEnumerable<(object Key, object Row)> Entries => Data.Keys.Select(key => ((object)key, (object)Data[key].Row));

        public void TryAdd(ReleaseValues values) =>
            Data.TryAdd((TKey)values.Create(typeof(TKey))!, new((TRow)values.Create(typeof(TRow))!, Writes: 0));

        public void RewriteAll()
        {
            foreach (var (key, row) in Data.ToList())
            {
                Data[key] = row with { Writes = row.Writes + 1 };
            }
        }
    }
}
