window.secret = "eggs are under the hedge";
