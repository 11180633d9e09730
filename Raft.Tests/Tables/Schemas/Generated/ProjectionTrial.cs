using System.Reflection;
using Raft.Actors.Node;
using Raft.Tables;
using Raft.Tables.Queries;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Schemas.Generated;

/// <summary>
/// Compares smaller records and parallel aggregates with a plain scan, through a deploy of a generated release, its rollback,
/// and a migration that keeps the type but changes all values.
/// </summary>
/// <param name="seed">Decides the rows.</param>
/// <param name="older">The first release's record with the property Row.</param>
/// <param name="newer">That of the second.</param>
/// <param name="unshared">The names that only one of them has.</param>
internal sealed class ProjectionTrial(int seed, Type older, Type newer, HashSet<string> unshared)
{
    private const int RowsPerRelease = 8;

    private readonly Random _random = new(seed);
    private int? _maxVersion = 0;

    private interface IRelease
    {
        void Add(int key, ReleaseValues values);

        void CompareWithScan(Type part);
    }

    private ScriptedGroup Group => field ??= new(1, () => Create(older, migrates: false), Configure);

    public void Run()
    {
        AddRows();
        Compare(older);
        if (TryDeploy(newer, migrates: false))
        {
            Compare(newer);
            AddRows();
            Compare(newer);
        }

        Assert.True(TryDeploy(older, migrates: false));
        Compare(older);

        // The first deploy holds the migration back, so the rows stay as they were.
        if (TryDeploy(older, migrates: true))
        {
            Compare(older);
            _maxVersion = null;
            Assert.True(TryDeploy(older, migrates: true));
            Compare(older);
        }
    }

    private static TypedStateMachine Create(Type entry, bool migrates)
    {
        Type[] types = [entry.GetProperty("Row")!.PropertyType, entry.Assembly.GetType(entry.Assembly.GetName().Name!)!];
        return (TypedStateMachine)Activator.CreateInstance(typeof(Release<,>).MakeGenericType(types), [migrates])!;
    }

    private RaftEnvironment Configure(RaftEnvironment environment) => environment with
    {
        Settings = environment.Settings with { StateMachineMaxVersion = _maxVersion },
        Layer = new TypedLayer { Queries = new QueryWorkers { Scans = new() { RowsPerPart = 3, TryStart = TryRunAhead } } },
    };

    private bool TryRunAhead(Action work)
    {
        var isSpare = _random.Next(3) == 0;
        if (isSpare)
        {
            work();
        }

        return isSpare;
    }

    private bool TryDeploy(Type entry, bool migrates)
    {
        Group.Deploy(() => Create(entry, migrates));
        Group.Advance(seconds: 5);
        return Group.Status.ReleaseConflict is null;
    }

    private void AddRows() => Group.Do((IRelease release) =>
    {
        for (var i = 0; i < RowsPerRelease; i++)
        {
            release.Add(_random.Next(), new ReleaseValues(_random, unshared, mustFitOlder: true));
        }
    });

    private void Compare(Type entry)
    {
        var parts = entry.Assembly.GetTypes()
            .Where(type => type.FullName!.StartsWith($"{entry.Namespace}.Part", StringComparison.Ordinal));
        foreach (var part in parts)
        {
            var response = Group.TryRead((IRelease release) => release.CompareWithScan(part));
            Assert.True(response is ReadResult, $"{part.Name}: {(response as RaftFailure)?.Message}");
        }
    }

    private sealed class Release<TRow, TBuild> : Scripted<Table<int, TRow>>, IRelease
        where TRow : notnull
    {
        private readonly TableIndex<int, int, TRow> _bySize;

        public Release(bool migrates)
        {
            _bySize = Index(static all => all, "by-size", static row => SizeOf(row));
            if (migrates)
            {
                Migrate(static all => all, version: 1, static (TRow old) => Replace(old), static row => row, lossy: true);
            }
        }

        public void Add(int key, ReleaseValues values) => Data[key] = (TRow)values.Create(typeof(TRow))!;

        public void CompareWithScan(Type part) => GetType()
            .GetMethod(nameof(CompareRanges), BindingFlags.Instance | BindingFlags.NonPublic)!
            .MakeGenericMethod(part)
            .CreateDelegate<Action>(this)();

        private static int SizeOf(TRow row) => ReleaseValues.Render(row, omitted: []).Length;

        private static TRow Replace(TRow old) =>
            (TRow)new ReleaseValues(new Random(SizeOf(old)), unshared: [], mustFitOlder: true).Create(typeof(TRow))!;

        private void CompareRanges<TPart>()
            where TPart : notnull
        {
            foreach (var range in (RowRange<int, int, TRow>[])[Data, Data.From(int.MaxValue / 4).Reverse(), _bySize])
            {
                var expected = Describe(range);
                Assert.Equal(expected, Describe(range.As<TPart>()));
                Assert.Equal(expected, range.AggregateInParallel(Describe, string.Concat));
                Assert.Equal(expected, range.As<TPart>().AggregateInParallel(Describe, string.Concat));
            }

            static string Describe<T>(RowRange<int, int, T> rows)
                where T : notnull => string.Concat(
                    from row in rows
                    from property in typeof(TPart).GetProperties()
                    let value = typeof(T).GetProperty(property.Name)!.GetValue(row.Value)
                    select $"{row.Key} {ReleaseValues.Render(value, omitted: [])}; ");
        }
    }
}
