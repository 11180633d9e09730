using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Requests;

namespace Raft.AspNetCore.Keys;

/// <summary>Returns the group that a request for keys means.</summary>
internal delegate ValueTask<KeyGroup> KeyGroupResolver(HttpContext context);

/// <summary>Finds the group of keys that a request means. It never guesses among an application's groups.</summary>
/// <param name="all">The groups of the process that hold keys. Raft.Host's default group is first.</param>
/// <param name="group">The group that the request's path names, or null.</param>
internal readonly struct KeyGroupSelection(KeyGroup[] all, string? group)
{
    /// <exception cref="RequestRefusedException">No group fits, or several do.</exception>
    public KeyGroup Select(HttpContext context)
    {
        var candidates = FindCandidates();
        if (candidates is [{ Dictionaries: null } first, ..])
        {
            return first;
        }

        if (candidates is [])
        {
            throw NotFound("this process has no dictionaries; add one with AddDictionary");
        }

        if (KeyRequest.ReadDictionaryName(context) is not { } name)
        {
            return candidates is [var only] ? only : throw KeyRequest.Invalid(
                $"there are several groups of dictionaries: {Describe(all)}; name one with --dictionary NAME or --group NAME, "
                + "or with ?dictionary=NAME or groups/NAME");
        }

        var scope = group is null ? "this process" : $"group '{group}'";
        return Array.Find(candidates, store => store.Dictionaries!.Any(dictionary => dictionary.Name == name))
            ?? throw NotFound($"{scope} has no dictionary '{RequestTarget.Truncate(name)}'; there are {Describe(all)}");
    }

    /// <summary>
    /// Selects like <see cref="Select"/>, unless the dictionary still has keys in a former group. Then the request must name that
    /// group, or be a list, which reads it by default, or an import.
    /// </summary>
    /// <exception cref="RequestRefusedException">No group fits, several do, or the keys must be moved first.</exception>
    public async ValueTask<KeyGroup> SelectByLocationAsync(HttpContext context)
    {
        var route = (context.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText ?? string.Empty;
        var name = KeyRequest.ReadDictionaryName(context);
        var owner = all.OfType<DictionaryGroup>().FirstOrDefault(store => store.Dictionaries.Any(known => known.Name == name));
        if (owner?.LocationOf(name!) is not { } location || route.EndsWith("/import", StringComparison.Ordinal))
        {
            return Select(context);
        }

        var refusal = group is not null && group != owner.Group
            ? await location.CheckAsync().WaitAsync(context.RequestAborted)
            : await location.FindRefusalAsync(context.RequestAborted);
        if (refusal is null)
        {
            return Select(context);
        }

        var isList = HttpMethods.IsGet(context.Request.Method) && route.EndsWith("/kv", StringComparison.Ordinal)
            && context.Features.GetRequired<RequestTargetFeature>().Target.Key is null;
        if (location.FormerGroup is { } former && (group == former || (group is null && isList)))
        {
            return all.First(store => store.Group == former);
        }

        var selected = Select(context);
        var status = refusal.IsPermanent ? StatusCodes.Status409Conflict : StatusCodes.Status503ServiceUnavailable;
        return isList && group is not null ? selected : throw new RequestRefusedException(status, refusal.Message);
    }

    /// <summary>Responds to <c>GET /dictionaries</c>.</summary>
    public Task ListAsync(HttpContext context)
    {
        context.Features.GetRequired<RequestTargetFeature>().Target.AllowOnly();
        var groups = FindCandidates().Select(static store => new DictionaryGroupView(
            store.Group,
            (store.Dictionaries ?? []).Select(
                static dictionary => new DictionaryView(dictionary.Name, dictionary.KeyType.Name, dictionary.ValueType.Name))));
        return JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new DictionaryList(groups));
    }

    private static RequestRefusedException NotFound(string reason) => new(StatusCodes.Status404NotFound, reason);

    private static string Describe(KeyGroup[] stores) => string.Join("; ", stores.Select(static store =>
        store.Dictionaries is { } dictionaries
            ? $"{string.Join(", ", dictionaries.Select(static dictionary => dictionary.Name))} in group '{store.Group}'"
            : $"keys in group '{store.Group}'"));

    private KeyGroup[] FindCandidates()
    {
        var name = group;
        var candidates = Array.FindAll(all, store => name is null || store.Group == name);
        return candidates.Length > 0 || name is null ? candidates : throw NotFound(
            $"this process has no group '{RequestTarget.Truncate(name)}' that holds keys; "
            + (all is [] ? "add a dictionary with AddDictionary" : $"there are {Describe(all)}"));
    }
}
