using System.Text.RegularExpressions;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Schemas.Generated;

/// <summary>Deploys the second of two generated releases, rolls it back, and deploys it again. Both write.</summary>
/// <param name="seed">Decides the rows.</param>
/// <param name="older">The first release's record with the properties Key and Row.</param>
/// <param name="newer">That of the second.</param>
/// <param name="edits">Their difference.</param>
internal sealed partial class ReleaseTrial(int seed, Type older, Type newer, ReleaseEdits edits)
{
    public const int FirstDefault = 41;
    public const int CorrectedDefault = 42;

    private const int RowsPerRelease = 5;

    private readonly ScriptedGroup _group = new(1, () => Create(older));
    private readonly Random _random = new(seed);

    private interface IRelease
    {
        IEnumerable<(object Key, object Row)> Entries { get; }

        /// <summary>Adds a random row unless its key is taken.</summary>
        void TryAdd(ReleaseValues values);

        void RewriteAll();

        /// <summary>Stores a random row, perhaps of another derived type, under a key.</summary>
        void Replace(int position, ReleaseValues values);

        void Clear();
    }

    /// <summary>Returns whether the second release was accepted. It throws if a value was not kept.</summary>
    public bool Run()
    {
        var wasAcceptedWhileEmpty = seed % 3 == 0 && TryDeployWhileEmpty();
        AddRows(mustFitOlder: false);
        var original = Read(omitted: []);
        var shared = Read(edits.Unshared);
        if (Deploy(newer) is { } refusal)
        {
            Assert.False(edits.AreListed, $"a listed change was refused: {refusal}");

            // In a rollout, the old leader could have added these rows after the other servers were upgraded.
            var isOfTypes = refusal.StartsWith("this release cannot use", StringComparison.Ordinal);
            Assert.False(wasAcceptedWhileEmpty && isOfTypes, $"the types were accepted while the table was empty: {refusal}");
            RequireDeployed(older);
            RequireRows("a refused release", original, omitted: []);
            return false;
        }

        RequireRows("the deploy", shared, edits.Unshared);
        RequireDefaults(FirstDefault);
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

        // After another change, such as a removed enum member, the first release may write what the second cannot read.
        if (edits.AreListed)
        {
            ReplaceAfterRollback();
        }

        return true;
    }

    /// <summary>Rolls the second release back before it writes, and deploys it with other defaults.</summary>
    /// <param name="corrected">The second release with <see cref="CorrectedDefault"/>.</param>
    /// <param name="declared">Returns that release with the attributes that its refusal asks for.</param>
    public void RunCorrection(Type corrected, Func<Type> declared)
    {
        AddRows(mustFitOlder: true);
        var wasRefused = Deploy(newer) is not null;
        RequireDeployed(older);
        AddRows(mustFitOlder: true);
        if (Deploy(corrected) is { } refusal)
        {
            Assert.Contains($"[MissingValue({CorrectedDefault})]", refusal);
            Assert.Contains($"[MissingValue({(wasRefused ? 0 : FirstDefault)})]", refusal);
            RequireDeployed(declared());
        }

        RequireDefaults(CorrectedDefault);
    }

    [GeneratedRegex(@"\bD\d+: (-?\d+)")]
    private static partial Regex DefaultedProperty();

    private static TypedStateMachine Create(Type entry)
    {
        // A simulated server identifies its build by the name of its class.
        var build = entry.Assembly.GetType(entry.Assembly.GetName().Name!)!;
        Type[] types = [entry.GetProperty("Key")!.PropertyType, entry.GetProperty("Row")!.PropertyType, build];
        return (TypedStateMachine)Activator.CreateInstance(typeof(Release<,,>).MakeGenericType(types))!;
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

    private bool TryDeployWhileEmpty()
    {
        _group.Advance(seconds: 5);
        if (seed % 2 == 0)
        {
            AddRows(mustFitOlder: false);
            _group.Do(static (IRelease release) => release.Clear());
        }

        var isAccepted = Deploy(newer) is null;
        RequireDeployed(older);
        return isAccepted;
    }

    /// <summary>Whatever the first release stores under a key, the row keeps the added properties.</summary>
    private void ReplaceAfterRollback()
    {
        var added = ReadAddedProperties();
        RequireDeployed(older);
        for (var position = 0; position < added.Count; position++)
        {
            _group.Try((IRelease release) => release.Replace(position, new(_random, edits.Unshared, mustFitOlder: true)));
        }

        RequireDeployed(newer);
        Assert.Equal(added, ReadAddedProperties());
    }

    private List<string> ReadAddedProperties()
    {
        var added = newer.GetProperty("Row")!.PropertyType.GetProperties().Where(one => edits.Unshared.Contains(one.Name));
        return _group.Get((IRelease release) => release.Entries
            .Select(entry => ReleaseValues.Render(added.Select(property => property.GetValue(entry.Row)), omitted: []))
            .ToList());
    }

    /// <summary>Verifies the rows of the first release. An added struct is zeroed, so nothing within it has a default.</summary>
    private void RequireDefaults(int expected) => Assert.All(
        DefaultedProperty().Matches(Read([.. edits.Unshared.Where(static name => name[0] != 'D')])),
        match => Assert.Equal($"{expected}", match.Groups[1].Value));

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

    private sealed class Release<TKey, TRow, TBuild> : Scripted<Table<TKey, Counted<TRow>>>, IRelease
        where TKey : notnull
        where TRow : notnull
    {
        public IEnumerable<(object Key, object Row)> Entries => Data.Keys.Select(key => ((object)key, (object)Data[key].Row));

        public void TryAdd(ReleaseValues values) =>
            Data.TryAdd((TKey)values.Create(typeof(TKey))!, new((TRow)values.Create(typeof(TRow))!, Writes: 0));

        public void Replace(int position, ReleaseValues values) =>
            Data[Data.Keys.ElementAt(position)] = new((TRow)values.Create(typeof(TRow))!, Writes: 0);

        public void Clear() => Data.Clear();

        public void RewriteAll()
        {
            foreach (var (key, row) in Data.ToList())
            {
                Data[key] = row with { Writes = row.Writes + 1 };
            }
        }
    }
}
